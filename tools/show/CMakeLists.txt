set(KEELSON_FOLDER_LEVEL cold)
# The page's sources become a part of the program.
set(page_files ${PROJECT_BINARY_DIR}/generated/tools/show/page_files.cc)
set(folder ${CMAKE_CURRENT_SOURCE_DIR})
file(GLOB page_sources CONFIGURE_DEPENDS ${folder}/page/*)
add_custom_command(
  OUTPUT ${page_files}
  COMMAND ${CMAKE_COMMAND} -DOUT=${page_files} -DFOLDER=${folder}/page -P ${folder}/embed.cmake
  DEPENDS ${folder}/embed.cmake ${page_sources})
file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.cc)
add_library(keelson_show STATIC ${sources} ${page_files})
target_link_libraries(keelson_show PUBLIC keelson_faults keelson_stage boost_json)
keelson_options(keelson_show)
keelson_install_library(keelson_show)
