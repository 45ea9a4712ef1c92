keelson_library(keelson_system keelson_faults keelson_verdict keelson_packaged)
add_subdirectory(toml)
if(PROJECT_IS_TOP_LEVEL)  # Only keelson-sim reads Compose files.
  add_subdirectory(images)
  add_subdirectory(compose)
endif()
