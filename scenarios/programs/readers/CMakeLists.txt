add_subdirectory(toml)
keelson_library(keelson_programs keelson_toml keelson_run)
if(PROJECT_IS_TOP_LEVEL)  # Only keelson-sim reads Compose files.
  add_subdirectory(images)
  add_subdirectory(compose)
endif()
