"""Chooses and runs the checks for one change: tools/test --changed."""
