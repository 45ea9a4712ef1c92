# find_package(keelson): the libraries of Keelson as keelson::NAME. docs/testing/library-reference.md lists them.
include(${CMAKE_CURRENT_LIST_DIR}/compilers.cmake)
include(CMakeFindDependencyMacro)
find_dependency(fmt)
find_dependency(Threads)
# Keelson's own nodes (keelson::cluster) need these two; the simulator, and programs for other systems, do not.
find_package(OpenSSL QUIET)
find_package(Protobuf QUIET)
include(${CMAKE_CURRENT_LIST_DIR}/keelson-targets.cmake)
