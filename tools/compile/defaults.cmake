# Defaults that differ from CMake's. They are set before project(), and a user's own values are kept.

if(NOT CMAKE_BUILD_TYPE AND "$ENV{CMAKE_BUILD_TYPE}" STREQUAL "" AND NOT CMAKE_GENERATOR MATCHES "Multi-Config")
  message(STATUS "Keelson: no CMAKE_BUILD_TYPE was given, so it is Release")
  set(CMAKE_BUILD_TYPE Release CACHE STRING "The type of the build: Release or Debug" FORCE)
endif()

# An existing build folder may hold CMake's default, which nobody has chosen.
get_property(help CACHE CMAKE_CXX_FLAGS_RELEASE PROPERTY HELPSTRING)
if(help MATCHES "^Flags used by" AND CMAKE_CXX_FLAGS_RELEASE STREQUAL "-O3 -DNDEBUG")
  unset(CMAKE_CXX_FLAGS_RELEASE CACHE)
endif()
# There is no -DNDEBUG: CHECK is on in every build, and so is assert() in the libraries that we include.
set(CMAKE_CXX_FLAGS_RELEASE -g1 CACHE STRING "The flags of a Release build. With -O, all libraries get that level")
