set(dependencies keelson_all_protocols keelson_requests keelson_walk)
keelson_library(keelson_scenarios ${dependencies} PARTS course harm parts repairs user)

# The rows and their scripts change most often, so they are a unit of their own.
file(GLOB scripts CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/scripts/*.cc)
add_library(keelson_scripts OBJECT ${scripts})
target_link_libraries(keelson_scripts PRIVATE ${dependencies})
keelson_options(keelson_scripts cold)
target_sources(keelson_scenarios PRIVATE $<TARGET_OBJECTS:keelson_scripts>)
