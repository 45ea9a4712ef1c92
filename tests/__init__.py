"""The tests. Python modules import each other from the root of the tree, as C++ files include each other."""
