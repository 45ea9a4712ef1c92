add_subdirectory(backup)
keelson_library(keelson_admin keelson_backup keelson_node PARTS requests login audit data cluster operations)
keelson_alone(operations/operator_api.cc)  # CI plants bugs in this file, and compiles it again for each.
if(PROJECT_IS_TOP_LEVEL)
  add_subdirectory(web)
endif()
