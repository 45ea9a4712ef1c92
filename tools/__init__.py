"""Lets Python import tools.changed from the root of the tree."""
