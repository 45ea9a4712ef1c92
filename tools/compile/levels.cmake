# How hard the compiler works on each target.
#
#   optimized  -O2. Every library has this level, except in the quick build.
#   quick      -Og, which takes little more than half the time to compile. With KEELSON_QUICK, all libraries get it but
#              those that units.cmake names.
#   test       Test code is not optimised. tests/functions.cmake defines this level.
#
# profile.cmake adds the level of the production build.

set(KEELSON_COMMON_HEADERS <algorithm> <array> <charconv> <chrono> <cstring> <deque> <expected> <functional> <map>
                           <memory> <optional> <set> <span> <string> <variant> <vector> <fmt/format.h>)
if(KEELSON_LIBRARY_boost_json)
  list(APPEND KEELSON_COMMON_HEADERS <boost/json.hpp>)
endif()

# keelson_level(LEVEL OPTIONS OPTION... [HEADERS HEADER...] [LIBRARIES LIBRARY...]): defines a level. Each has its own
# precompiled header, because GCC takes the options of optimisation from that header.
function(keelson_level level)
  cmake_parse_arguments(PARSE_ARGV 1 its "" "" "OPTIONS;HEADERS;LIBRARIES")
  set_property(GLOBAL PROPERTY KEELSON_OPTIONS_${level} ${its_OPTIONS})
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU OR CMAKE_DISABLE_PRECOMPILE_HEADERS)
    return()  # ccache can share only GCC's precompiled headers between checkouts.
  endif()
  set(name keelson_headers_${level})
  file(CONFIGURE OUTPUT ${name}.cc CONTENT "")
  add_library(${name} OBJECT EXCLUDE_FROM_ALL ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc)
  target_link_libraries(${name} PRIVATE fmt::fmt ${its_LIBRARIES})
  target_compile_options(${name} PRIVATE ${its_OPTIONS} -Wpedantic)  # This warning changes a predefined macro.
  target_precompile_headers(${name} PRIVATE ${its_HEADERS} ${KEELSON_COMMON_HEADERS})
  set_property(TARGET ${name} PROPERTY CXX_COMPILER_LAUNCHER ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/with_checksum
               ${CMAKE_CXX_COMPILER_LAUNCHER})
endfunction()

# keelson_use_level(NAME [LEVEL])
function(keelson_use_level name)
  if(ARGN)
    set(level ${ARGN})
  elseif(name IN_LIST KEELSON_ALWAYS_OPTIMIZED)
    set(level optimized)
  else()
    set(level ${KEELSON_USUAL_LEVEL})
  endif()
  cmake_path(RELATIVE_PATH CMAKE_CURRENT_SOURCE_DIR BASE_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_VARIABLE folder)
  if(KEELSON_PROFILE AND folder MATCHES "${KEELSON_PROFILED_FOLDERS}")
    set(level profiled)
  endif()
  get_property(options GLOBAL PROPERTY KEELSON_OPTIONS_${level})
  target_compile_options(${name} PRIVATE ${options})
  # Line tables cost a twentieth of the time. The node keeps them for its backtraces, and so do sanitizers' builds.
  if(level STREQUAL quick AND KEELSON_LARGE_UNITS AND folder MATCHES "^(scenarios/|sim/|tools/(show|engine|simulate|tester))")
    target_compile_options(${name} PRIVATE -g0)
  endif()
  if(TARGET keelson_headers_${level})
    target_link_libraries(${name} PRIVATE $<BUILD_INTERFACE:fmt::fmt>)
    target_precompile_headers(${name} REUSE_FROM keelson_headers_${level})
    target_compile_options(${name} PRIVATE -fpch-preprocess)
  endif()
endfunction()

set(common_options)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # GCC gives these warnings wrongly for inlined code of the standard library, above all from a precompiled header.
  set(quiet -Wno-maybe-uninitialized -Wno-restrict -Wno-stringop-overflow -Wno-stringop-overread -Wno-array-bounds)
  list(APPEND quiet -Wno-dangling-pointer)  # It overlooks that a destructor takes a local out of an intrusive list.
  list(APPEND quiet -Wno-subobject-linkage)  # It takes the files of a unit for headers.
  set(common_options -fno-plt ${quiet})
endif()
set(optimized_options ${common_options})
set(KEELSON_USUAL_LEVEL optimized)
if(NOT KEELSON_LEVEL_OF_USER)
  string(APPEND CMAKE_CXX_FLAGS_RELEASE " -O1")  # This is for targets without a level, such as generated code.
  list(PREPEND optimized_options $<$<CONFIG:Release>:-O2>)
  if(KEELSON_QUICK)
    keelson_level(quick OPTIONS $<$<CONFIG:Release>:-Og> ${common_options})
    set(KEELSON_USUAL_LEVEL quick)
  endif()
endif()
keelson_level(optimized OPTIONS ${optimized_options})
