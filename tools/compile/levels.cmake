# How hard the compiler works on each library. These levels keep the first build short. The preset production gives
# -O2 to all, and profile.cmake adds its level.
#
#   hot    Every request or simulated event passes through these libraries. They get -O2.
#   usual  This is the rest of the node and of the simulator. -O1 compiles it in three quarters of the time of -O2.
#   cold   The code that sets up and checks runs gets -Og, which saves another fifth.
#   test   Test code is not optimised. tests/functions.cmake defines this level.

set(KEELSON_COMMON_HEADERS <algorithm> <array> <charconv> <chrono> <cstring> <deque> <functional> <map> <memory> <optional>
                           <set> <span> <string> <variant> <vector> <fmt/format.h>)
if(KEELSON_LIBRARY_boost_json)
  list(APPEND KEELSON_COMMON_HEADERS <boost/json.hpp>)
endif()

# keelson_level(LEVEL BATCH FILES OPTIONS OPTION... [HEADERS HEADER...] [LIBRARIES LIBRARY...]): defines a level. Each has
# its own precompiled header, because GCC takes the options of optimisation from that header. A unity file takes up to
# FILES files, which then share the cost of their headers and templates.
function(keelson_level level)
  cmake_parse_arguments(PARSE_ARGV 1 its "" BATCH "OPTIONS;HEADERS;LIBRARIES")
  set_property(GLOBAL PROPERTY KEELSON_OPTIONS_${level} ${its_OPTIONS})
  set_property(GLOBAL PROPERTY KEELSON_BATCH_${level} ${its_BATCH})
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

function(keelson_use_level name level)
  get_property(batch GLOBAL PROPERTY KEELSON_BATCH_${level})
  set_target_properties(${name} PROPERTIES UNITY_BUILD_BATCH_SIZE ${batch})
  cmake_path(RELATIVE_PATH CMAKE_CURRENT_SOURCE_DIR BASE_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_VARIABLE folder)
  if(KEELSON_PROFILE AND folder MATCHES "${KEELSON_PROFILED_FOLDERS}")
    set(level profiled)
  endif()
  get_property(options GLOBAL PROPERTY KEELSON_OPTIONS_${level})
  target_compile_options(${name} PRIVATE ${options})
  if(TARGET keelson_headers_${level})
    target_link_libraries(${name} PRIVATE $<BUILD_INTERFACE:fmt::fmt>)
    target_precompile_headers(${name} REUSE_FROM keelson_headers_${level})
    target_compile_options(${name} PRIVATE -fpch-preprocess)
  endif()
endfunction()

set(cold_options)
set(usual_options)
set(hot_options)
if(NOT KEELSON_LEVEL_OF_USER)
  string(APPEND CMAKE_CXX_FLAGS_RELEASE " -O1")  # This is for targets without a level, such as generated code.
  set(cold_options $<$<CONFIG:Release>:-Og>)
  set(usual_options $<$<CONFIG:Release>:-O1>)
  set(hot_options $<$<CONFIG:Release>:-O2>)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # GCC gives these warnings wrongly for inlined code of the standard library, above all from a precompiled header.
  set(quiet -Wno-maybe-uninitialized -Wno-restrict -Wno-stringop-overflow -Wno-stringop-overread -Wno-array-bounds)
  list(APPEND quiet -Wno-dangling-pointer)  # It overlooks that a destructor takes a local out of an intrusive list.
  foreach(level cold usual hot)
    list(APPEND ${level}_options -fno-plt ${quiet})
  endforeach()
endif()
keelson_level(cold BATCH 64 OPTIONS ${cold_options})
keelson_level(usual BATCH 64 OPTIONS ${usual_options})
keelson_level(hot BATCH 32 OPTIONS ${hot_options})
set(KEELSON_FOLDER_LEVEL usual)  # A folder may set another default for itself and its subfolders.
