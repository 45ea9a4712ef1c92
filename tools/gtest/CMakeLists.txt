# Only macros.h knows GoogleTest, so a project links the version that it already has.
keelson_library(keelson_gtest keelson_property PRIVATE keelson_engine keelson_tripwire_waits)

# A project that fetches Keelson need not have CLI11 and pugixml.
option(KEELSON_TEST_COMMANDS "Let keelson-sim open the .repro files of simulated tests" ${PROJECT_IS_TOP_LEVEL})
if(KEELSON_TEST_COMMANDS)
  target_compile_definitions(keelson_gtest PRIVATE KEELSON_TEST_COMMANDS)
  target_link_libraries(keelson_gtest PRIVATE keelson_main)
endif()
