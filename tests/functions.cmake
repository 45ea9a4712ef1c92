# How test programs are built and registered.
include(lists.cmake)
include(schedule.cmake)

if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 12)
  set(less_work -ffold-simple-inlines)  # Otherwise std::move and std::forward become a function for each type.
  # GCC marks the end of each object's life for its optimizer, and an assertion has many objects.
  list(APPEND less_work -fstack-reuse=none -fno-lifetime-dse)
endif()
# Test code is not optimized, which nearly halves its compile time.
keelson_level(test OPTIONS -O0 ${less_work} $<$<AND:$<CONFIG:Release>,$<NOT:$<BOOL:${KEELSON_SANITIZE}>>>:-g0>
              HEADERS <gmock/gmock.h> <gtest/gtest.h> <filesystem> <fstream> LIBRARIES GTest::gtest GTest::gmock)

function(keelson_test_options name)
  keelson_options(${name} test)
  target_link_libraries(${name} PRIVATE GTest::gtest GTest::gmock fmt::fmt)
  # Copying the libraries' line tables takes much of the link time. The debug and asan presets keep them.
  target_link_options(${name} PRIVATE $<$<AND:$<CONFIG:Release>,$<NOT:$<BOOL:${KEELSON_SANITIZE}>>>:LINKER:--strip-debug>)
endfunction()

# keelson_test_library(NAME SOURCE...): test code that several programs link.
function(keelson_test_library name)
  add_library(${name} OBJECT ${ARGN})
  keelson_test_options(${name})
endfunction()

# keelson_tests(NAME FOLDERS DEPENDENCY...): a test program, from the *_test.cc of a list of folders. Each program costs
# seconds before its first line, so a folder with few tests joins a related one.
function(keelson_tests name folders)
  list(TRANSFORM folders APPEND /*_test.cc)
  file(GLOB sources CONFIGURE_DEPENDS ${folders})
  add_executable(${name} ${sources})
  target_link_libraries(${name} PRIVATE ${ARGN} GTest::gtest_main)
  keelson_test_options(${name})
  keelson_add_test(${name} $<TARGET_FILE:${name}> --gtest_brief=1)
endfunction()

# keelson_split_test(PROGRAM NAME FILTER): the tests of a program that match the filter become a test of their own.
function(keelson_split_test program name filter)
  set_tests_properties(${program} PROPERTIES ENVIRONMENT GTEST_FILTER=-${filter})
  keelson_add_test(${name} $<TARGET_FILE:${program}> --gtest_brief=1 --gtest_filter=${filter})
endfunction()

# keelson_optimized(NAME...): test programs that spend their time in their own code, such as a model or a slow oracle.
function(keelson_optimized)
  get_property(options GLOBAL PROPERTY KEELSON_OPTIONS_${KEELSON_USUAL_LEVEL})
  foreach(name ${ARGN})
    target_compile_options(${name} PRIVATE ${options})
    set_target_properties(${name} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  endforeach()
endfunction()

# keelson_script_test(NAME SCRIPT ARGUMENT...): a Python program. Exit code 77 means that it cannot run here.
function(keelson_script_test name script)
  keelson_add_test(${name} ${KEELSON_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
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
                        --programs=${product_programs})
  endforeach()
endfunction()
