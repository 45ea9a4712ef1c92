"""A long test has a quick form for CI. tests/campaigns runs it in full."""

import os

IS_CAMPAIGN = "KEELSON_CAMPAIGN" in os.environ


def sized(quick, full):
    return full if IS_CAMPAIGN else quick


def only_in_campaign(test):
    """Outside a campaign the test does not exist, so it does not count as skipped."""
    return test if IS_CAMPAIGN else None
