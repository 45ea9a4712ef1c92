"""A long test has a quick form for CI. tests/campaigns runs it in full."""

import os

IS_CAMPAIGN = "KEELSON_CAMPAIGN" in os.environ


def sized(quick, full):
    return full if IS_CAMPAIGN else quick
