# Finds the libraries of others. Keelson's own build needs them all. A project that fetches Keelson needs only those of
# the targets that it links, so there a missing one fails no sooner than the build of such a target.

# keelson_leave_out(PART REASON): says that an optional part is not built. tools/test repeats it in its summary.
file(WRITE ${PROJECT_BINARY_DIR}/left_out.txt "")
function(keelson_leave_out part reason)
  message(STATUS "Keelson leaves out ${part}: ${reason}")
  file(APPEND ${PROJECT_BINARY_DIR}/left_out.txt "${part}: ${reason}\n")
endfunction()

# The code uses format_string of fmt 8, the fetched algorithms of OpenSSL 3, and optional fields of protobuf 3.15.
find_package(fmt 8.0 REQUIRED)
find_package(Threads REQUIRED)
set(libraries xxhash boost_context)
if(PROJECT_IS_TOP_LEVEL OR KEELSON_TESTS)
  find_package(OpenSSL 3.0.0 REQUIRED)
  find_package(Protobuf 3.15 REQUIRED)
  find_library(TCMALLOC NAMES libtcmalloc_minimal.a tcmalloc_minimal REQUIRED)
  list(APPEND libraries z sqlite3 uring boost_json pugixml prometheus-cpp-core nghttp2)
  if(KEELSON_LINUX_PROGRAMS)
    list(APPEND libraries dw elf Zydis)
  endif()
else()
  find_package(OpenSSL 3.0.0 QUIET)
  find_package(Protobuf 3.15 QUIET)
  find_library(KEELSON_LIBRARY_boost_json boost_json)  # If it is installed, its header is precompiled.
  foreach(target OpenSSL::Crypto OpenSSL::SSL protobuf::libprotobuf-lite)
    if(NOT TARGET ${target})
      message(STATUS "Keelson: ${target} was not found, so keelson::cluster cannot be built")
      add_library(${target} INTERFACE IMPORTED)
    endif()
  endforeach()
endif()
if(KEELSON_TESTS)
  find_package(GTest 1.11 REQUIRED)
  list(APPEND libraries rapidcheck)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  # The python3 in PATH may be a version manager's script, which is slow to start.
  execute_process(COMMAND ${Python3_EXECUTABLE} -c "import sys; print(sys.executable)" OUTPUT_VARIABLE KEELSON_PYTHON
                  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
endif()
foreach(library ${libraries})  # They are linked by their names, as in -lxxhash.
  find_library(KEELSON_LIBRARY_${library} ${library} REQUIRED)
endforeach()
if(PROJECT_IS_TOP_LEVEL)
  foreach(header boost/beast/http.hpp CLI/CLI.hpp toml++/toml.h)
    string(MAKE_C_IDENTIFIER ${header} name)
    find_path(KEELSON_HEADER_${name} ${header} REQUIRED)
  endforeach()
endif()
include(${CMAKE_CURRENT_LIST_DIR}/oldest_versions.cmake)
