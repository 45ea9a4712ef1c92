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

option(KEELSON_TESTS "Build the tests and the benchmarks, too; they need the programs" ${PROJECT_IS_TOP_LEVEL})
option(KEELSON_INSTALL "Build and install all libraries, and not only build those that are linked" ${PROJECT_IS_TOP_LEVEL})
option(KEELSON_UNITY "Compile many .cc files of a folder at once, which saves most of the time" ON)
set(KEELSON_ALONE "" CACHE STRING "Files that are compiled by themselves all the same, as somebody edits them")
option(KEELSON_HARDEN "Build with the protections of tools/compile/hardening.cmake" OFF)
set(KEELSON_PROFILE OFF CACHE STRING "The pass of a build with a profile: count or use; see tools/production")
set(KEELSON_SANITIZE OFF CACHE STRING "ON for AddressSanitizer and UndefinedBehaviorSanitizer, thread for ThreadSanitizer")
option(KEELSON_FUZZ "Build the parsers' fuzzers (tests/fuzz), which wants Clang; see tests/fuzz/run" OFF)
option(KEELSON_COVERAGE "Count the lines of core that run, which wants GCC; see bench/tester/coverage" OFF)
# Another compiler or level has other warnings, and they must not stop a user's build.
set(is_our_build OFF)
if(PROJECT_IS_TOP_LEVEL AND NOT KEELSON_LEVEL_OF_USER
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
  # GCC collects its garbage only above 1 GiB. That saves time, and the object code is the same.
  add_compile_options(--param=ggc-min-heapsize=1048576)
endif()
include(tools/compile/ccache.cmake)
# Linked by GNU ld: tests/hermetic/unwinding.py says what LLD does to killed fibers.
add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}/= -ffile-prefix-map=${PROJECT_BINARY_DIR}/=)

include(tools/package/dependencies.cmake)
include(tools/package/install.cmake)
include(tools/compile/levels.cmake)
include(tools/compile/profile.cmake)

# Sorts a list of paths by their last part, so that a file keeps its neighbours in a unity file when it moves.
function(keelson_sort_by_name paths)
  list(TRANSFORM ${paths} REPLACE "^.*/([^/]*)$" "\\1|\\0" OUTPUT_VARIABLE keyed)
  list(SORT keyed)
  list(TRANSFORM keyed REPLACE "^[^|]*\\|(.*)$" "\\1" OUTPUT_VARIABLE sorted)
  set(${paths} ${sorted} PARENT_SCOPE)
endfunction()

# keelson_library(NAME DEPENDENCY... [LEVEL hot] [PARTS FOLDER...]): one static library of the .cc files in the calling
# folder, and in the subfolders that are its parts.
function(keelson_library name)
  cmake_parse_arguments(PARSE_ARGV 1 library "" LEVEL PARTS)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
  foreach(part ${library_PARTS})
    file(GLOB part_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${part}/*.cc)
    list(APPEND sources ${part_sources})
  endforeach()
  keelson_sort_by_name(sources)
  add_library(${name} STATIC ${sources})
  target_link_libraries(${name} PUBLIC ${library_UNPARSED_ARGUMENTS})
  keelson_options(${name} ${library_LEVEL})
  keelson_install_library(${name})
endfunction()

# keelson_options(NAME [LEVEL]): what every target of ours is compiled with. Generated code is not ours.
function(keelson_options name)
  set(levels ${ARGN} ${KEELSON_FOLDER_LEVEL})
  list(GET levels 0 level)
  target_include_directories(${name} PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>
                                            $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/generated>
                                            $<INSTALL_INTERFACE:${KEELSON_HEADERS}>)
  # Users' tests that were written in C++20 include the installed headers.
  target_compile_features(${name} PRIVATE cxx_std_23 INTERFACE cxx_std_20)
  target_compile_options(${name} PRIVATE -Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor
                         $<$<BOOL:${KEELSON_WERROR}>:-Werror>)
  keelson_use_level(${name} ${level})
  keelson_guide_fuzzers(${name})
  set_target_properties(${name} PROPERTIES UNITY_BUILD ${KEELSON_UNITY})
  foreach(file ${KEELSON_ALONE})
    keelson_alone(${PROJECT_SOURCE_DIR}/${file})
  endforeach()
endfunction()

# keelson_alone(FILE...): files of the calling folder that are not compiled together with others: a name
# in their anonymous namespace means something else in a neighbour's, or tests/hermetic knows them by name.
function(keelson_alone)
  set_source_files_properties(${ARGN} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endfunction()

# A program that ships or is measured: it allocates by tcmalloc, which costs a put a fifth less of the
# processor than glibc. Not with sanitizers, which bring their own.
function(keelson_program name)
  keelson_options(${name} ${ARGN})
  if(NOT KEELSON_SANITIZERS)
    target_link_libraries(${name} PRIVATE ${TCMALLOC})
  endif()
endfunction()

# keelson_proto(NAME FILE): protobuf-lite code for a schema, as a library of its own.
function(keelson_proto name file)
  file(RELATIVE_PATH relative ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${file})
  string(REGEX REPLACE "\\.proto$" ".pb" stem ${PROJECT_BINARY_DIR}/generated/${relative})
  add_custom_command(
    OUTPUT ${stem}.cc ${stem}.h
    COMMAND ${CMAKE_COMMAND} -E make_directory ${PROJECT_BINARY_DIR}/generated
    COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR}
            --cpp_out=lite:${PROJECT_BINARY_DIR}/generated ${PROJECT_SOURCE_DIR}/${relative}
    DEPENDS ${PROJECT_SOURCE_DIR}/${relative})
  add_library(${name} STATIC ${stem}.cc ${stem}.h)
  target_include_directories(${name} SYSTEM PUBLIC $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/generated>)
  target_link_libraries(${name} PUBLIC protobuf::libprotobuf-lite)
  keelson_install_library(${name})
endfunction()

foreach(folder core admin sim net scenarios tools)
  add_subdirectory(${folder})
endforeach()
if(KEELSON_TESTS)
  add_subdirectory(bench)
  add_subdirectory(tests)
endif()
