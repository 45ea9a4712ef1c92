# The console's files, as a library for the server. Node.js and its packages make them; tools/setup installs the packages.
option(KEELSON_CONSOLE "Build the console into the server, if Node.js 26 or newer and its packages are there" ON)
set(sources ${PROJECT_BINARY_DIR}/generated/admin/no_console.cc)
file(CONFIGURE OUTPUT ${sources} @ONLY CONTENT [[#include "admin/static_bundle.h"

std::map<std::string, keelson::Bytes> keelson::admin::console_files() { return {}; }
]])
if(KEELSON_CONSOLE)
  find_program(NODE_JS NAMES node nodejs)
  set(why "Node.js is not installed")
  if(NODE_JS)
    execute_process(COMMAND ${NODE_JS} --version OUTPUT_VARIABLE node_version OUTPUT_STRIP_TRAILING_WHITESPACE)
    string(REGEX REPLACE "^v" "" node_version "${node_version}")
    if(node_version VERSION_LESS 26)
      set(why "Node.js ${node_version} is too old: 26 is the least")
    elseif(NOT EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/node_modules/esbuild)
      set(why "its packages are not installed: tools/setup --console")
    else()
      set(why "")
    endif()
  endif()
  if(why STREQUAL "")
    set(made ${PROJECT_BINARY_DIR}/generated/admin/console_files.cc)
    file(GLOB_RECURSE console_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/src/*)
    add_custom_command(
      OUTPUT ${made}
      COMMAND ${CMAKE_COMMAND} -E make_directory ${PROJECT_BINARY_DIR}/generated/admin
      COMMAND ${NODE_JS} ${CMAKE_CURRENT_SOURCE_DIR}/build.js ${made}
      DEPENDS ${console_sources} build.js package-lock.json
      VERBATIM)
    set(sources ${made})
  else()
    keelson_leave_out("the console" "${why}")
  endif()
else()
  keelson_leave_out("the console" "KEELSON_CONSOLE is off")
endif()
add_library(keelson_console STATIC ${sources})
target_link_libraries(keelson_console PUBLIC keelson_base)
keelson_options(keelson_console)
