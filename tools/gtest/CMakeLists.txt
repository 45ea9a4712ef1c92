# Only test.h knows GoogleTest, so a project links the version that it already has.
keelson_library(keelson_gtest keelson_property)
target_link_libraries(keelson_gtest PRIVATE keelson_engine)
