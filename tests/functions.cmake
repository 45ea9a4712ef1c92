# How test programs are built and registered.
include(schedule.cmake)
find_package(Python3 REQUIRED COMPONENTS Interpreter)
# The python3 in PATH may be a version manager's script, which is slow to start.
execute_process(COMMAND ${Python3_EXECUTABLE} -c "import sys; print(sys.executable)" OUTPUT_VARIABLE Python3_EXECUTABLE
                OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)

# Test code is not optimized, which nearly halves its compile time. The libraries under test are optimized.
function(keelson_unoptimized name)
  keelson_options(${name})
  target_compile_options(${name} PRIVATE -O0 $<$<AND:$<CONFIG:Release>,$<NOT:$<BOOL:${KEELSON_SANITIZE}>>>:-g0>)
  target_link_libraries(${name} PRIVATE GTest::gtest GTest::gmock fmt::fmt)
endfunction()

# The large headers that most tests include are parsed once. ccache can share the result between checkouts for GCC only.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  if(CCACHE)
    list(INSERT CMAKE_CXX_COMPILER_LAUNCHER 3 CCACHE_SLOPPINESS=pch_defines,time_macros)
  endif()
  file(CONFIGURE OUTPUT test_headers.cc CONTENT "")
  add_library(test_headers OBJECT ${CMAKE_CURRENT_BINARY_DIR}/test_headers.cc)
  keelson_unoptimized(test_headers)
  target_precompile_headers(test_headers PRIVATE <gmock/gmock.h> <gtest/gtest.h> <fmt/format.h> <boost/json.hpp>
                            <chrono> <deque> <filesystem> <fstream> <span>)
endif()

function(keelson_test_options name)
  keelson_unoptimized(${name})
  if(TARGET test_headers)
    target_precompile_headers(${name} REUSE_FROM test_headers)
    target_compile_options(${name} PRIVATE -fpch-preprocess)
  endif()
  # Copying the libraries' line tables takes much of the link time. The debug and asan presets keep them.
  target_link_options(${name} PRIVATE $<$<AND:$<CONFIG:Release>,$<NOT:$<BOOL:${KEELSON_SANITIZE}>>>:LINKER:--strip-debug>)
endfunction()

# keelson_test_library(NAME SOURCE...): test code that several programs link.
function(keelson_test_library name)
  add_library(${name} OBJECT ${ARGN})
  keelson_test_options(${name})
endfunction()

# keelson_tests(NAME FOLDER DEPENDENCY...): the test program of a folder, from its *_test.cc.
function(keelson_tests name folder)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*_test.cc)
  add_executable(${name} ${sources})
  target_link_libraries(${name} PRIVATE ${ARGN} GTest::gtest_main)
  keelson_test_options(${name})
  keelson_add_test(${name} $<TARGET_FILE:${name}> --gtest_brief=1)
endfunction()

# keelson_optimized(NAME...): test programs that spend their time in their own code, such as a model or a slow oracle.
function(keelson_optimized)
  foreach(name ${ARGN})
    target_compile_options(${name} PRIVATE $<$<CONFIG:Release>:-O1>)
    set_target_properties(${name} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  endforeach()
endfunction()

# keelson_script_test(NAME SCRIPT ARGUMENT...): a Python program. Exit code 77 means that it cannot run here.
function(keelson_script_test name script)
  keelson_add_test(${name} ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
  set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77
                       ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_prepend:${PROJECT_SOURCE_DIR})
endfunction()

# Each test_*.py below tests is a pytest file. real/s3/test_tags.py becomes the test real_s3_tags.
function(keelson_pytest_files)
  file(GLOB_RECURSE files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} test_*.py)
  foreach(file ${files})
    string(REGEX REPLACE "test_([^/]*)\\.py$" "\\1" name ${file})
    string(REPLACE "/" "_" name ${name})
    keelson_script_test(${name} ../tools/pytest ${CMAKE_CURRENT_SOURCE_DIR}/${file}
                        --programs=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  endforeach()
endfunction()
