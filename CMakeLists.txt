# Keelson. Presets are in CMakePresets.json; `cmake --preset release && cmake --build --preset release`
# puts the programs into build/bin. tools/setup installs everything that is asked for here.
cmake_minimum_required(VERSION 4.4)
file(STRINGS core/base/version.h version REGEX "#define KEELSON_VERSION")
string(REGEX MATCH "[0-9.]+" version "${version}")
if(CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
  include(tools/compile/defaults.cmake)
endif()
project(keelson VERSION ${version} LANGUAGES CXX)
include(tools/compile/compilers.cmake)

# The libraries get the levels of tools/compile/levels.cmake, unless the user's flags name one.
string(TOUPPER "${CMAKE_BUILD_TYPE}" build_type)
set(flags_of_type "${CMAKE_CXX_FLAGS_${build_type}}")
if(NOT PROJECT_IS_TOP_LEVEL AND flags_of_type MATCHES "^(-O3 -DNDEBUG|-O1 -g1)$")
  set(flags_of_type "")  # The parent project has kept the default of CMake, or that of our tutorial.
endif()
string(REGEX MATCH " -O[^ ]*" KEELSON_LEVEL_OF_USER " ${CMAKE_CXX_FLAGS} ${flags_of_type}")

option(KEELSON_TESTS "Build the tests, too; they need the programs" ${PROJECT_IS_TOP_LEVEL})
option(KEELSON_INSTALL "Build and install all libraries, and not only build those that are linked" ${PROJECT_IS_TOP_LEVEL})
option(KEELSON_QUICK "Optimise only the code in which storms spend their time; see tools/compile/levels.cmake" OFF)
option(KEELSON_UNITY "Compile many .cc files at once, which saves most of the time" ON)
set(KEELSON_ALONE "" CACHE STRING "Files that are compiled apart from their unit; tools/build lists those being edited")
option(KEELSON_HARDEN "Build with the protections of tools/compile/hardening.cmake" OFF)
set(KEELSON_PROFILE OFF CACHE STRING "The pass of a build with a profile: count or use; see tools/production")
set(KEELSON_SANITIZE OFF CACHE STRING "ON for AddressSanitizer and UndefinedBehaviorSanitizer, thread for ThreadSanitizer")
option(KEELSON_FUZZ "Build the parsers' fuzzers (tests/fuzz), which wants Clang; see tests/fuzz/run" OFF)
option(KEELSON_COVERAGE "Count the lines of core that run, which wants GCC; see bench/tester/coverage" OFF)
# Another compiler or level has other warnings, and they must not stop a user's build.
set(is_our_build OFF)
if(PROJECT_IS_TOP_LEVEL AND KEELSON_QUICK AND NOT KEELSON_LEVEL_OF_USER
   AND "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" MATCHES "^(GNU 16|Clang 22)\\.")
  set(is_our_build ON)
endif()
option(KEELSON_WERROR "Treat warnings as errors" ${is_our_build})

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # Keelson has no modules, and CMake puts no scanned file into a unity file.

# A project that takes this one by add_subdirectory or FetchContent sets these for itself.
if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
  set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
  set(CMAKE_CXX_ARCHIVE_FINISH "")  # ar writes the index, and ranlib would copy the archive to write it again.
  enable_testing()
elseif(NOT KEELSON_INSTALL AND NOT KEELSON_TESTS)
  set_property(DIRECTORY PROPERTY EXCLUDE_FROM_ALL ON)
endif()

# sim/posix and sim/kernel, which run programs that were written for Linux, need x86-64.
string(COMPARE EQUAL ${CMAKE_SYSTEM_PROCESSOR} x86_64 KEELSON_LINUX_PROGRAMS)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
  # One seed gives one digest everywhere: char is signed and each operation rounds, as on x86-64.
  add_compile_options(-fsigned-char -ffp-contract=off -Wno-psabi)
endif()

if(KEELSON_HARDEN)
  include(tools/compile/hardening.cmake)
endif()
include(tools/compile/sanitizers.cmake)
if(KEELSON_COVERAGE)
  add_link_options(--coverage LINKER:--undefined=__gcov_dump,--undefined=__gcov_reset)
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # GCC collects its garbage only at about 1.5 GiB, a quarter above the first value, and then often. That saves
  # time and keeps it below 2.5 GB. The object code is the same.
  add_compile_options(--param=ggc-min-heapsize=1300000 --param=ggc-min-expand=25)
endif()
include(tools/compile/ccache.cmake)
# Linked by GNU ld: tests/hermetic/unwinding.py says what LLD does to killed fibers.
add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}/= -ffile-prefix-map=${PROJECT_BINARY_DIR}/=)

include(tools/package/dependencies.cmake)
include(tools/package/install.cmake)
include(tools/compile/unity.cmake)
include(tools/compile/units.cmake)
include(tools/compile/levels.cmake)
include(tools/compile/profile.cmake)
include(tools/compile/targets.cmake)

foreach(folder core admin sim net scenarios tools)
  add_subdirectory(${folder})
endforeach()
if(PROJECT_IS_TOP_LEVEL OR KEELSON_TESTS)
  add_subdirectory(bench)
endif()
if(KEELSON_TESTS)
  add_subdirectory(tests)
endif()
keelson_finish_units()
