set(embedded ${PROJECT_BINARY_DIR}/generated/scenarios/node/tours/tour_files.cc)
file(GLOB scripts CONFIGURE_DEPENDS scripts/*.tour)
add_custom_command(
  OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -DOUT=${embedded} "-DSCRIPTS=${scripts}" -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS embed.cmake ${scripts} VERBATIM)
keelson_library(keelson_tours keelson_clients GENERATED ${embedded})
