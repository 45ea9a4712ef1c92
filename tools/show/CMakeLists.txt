# The page's sources become a part of the program.
set(page_files ${PROJECT_BINARY_DIR}/generated/tools/show/page_files.cc)
set(folder ${CMAKE_CURRENT_SOURCE_DIR})
file(GLOB page_sources CONFIGURE_DEPENDS ${folder}/page/*)
add_custom_command(
  OUTPUT ${page_files}
  COMMAND ${CMAKE_COMMAND} -DOUT=${page_files} -DFOLDER=${folder}/page -P ${folder}/embed.cmake
  DEPENDS ${folder}/embed.cmake ${page_sources})
keelson_library(keelson_show keelson_faults keelson_stage boost_json GENERATED ${page_files})
