"""Projects outside the tree get the two settings that save compile time in our own build. The code is the same."""

import os

# GCC would spend a third of its time on collecting garbage.
RARE_COLLECTIONS = "--param=ggc-min-heapsize=2097152"
ENVIRONMENT = {**os.environ, "CXXFLAGS": RARE_COLLECTIONS, "GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}
