# cmake -DLIBRARY=FILE -P remove_rpath.cmake: the folders that the library names were right only beside its compiler. Beside our
# programs, they could belong to any user.
file(RPATH_REMOVE FILE ${LIBRARY})
