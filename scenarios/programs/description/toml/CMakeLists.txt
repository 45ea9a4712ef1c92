keelson_library(keelson_toml keelson_toml_keys keelson_harness keelson_tested_command keelson_protocols)

# A file with [cluster] needs only these, so keelson-gate reads one without the tester of Linux programs.
set(key_sources cluster_keys.cc toml_keys.cc)
list(TRANSFORM key_sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
get_target_property(other_sources keelson_toml SOURCES)
list(REMOVE_ITEM other_sources ${key_sources})
set_property(TARGET keelson_toml PROPERTY SOURCES ${other_sources})
add_library(keelson_toml_keys STATIC ${key_sources})
target_link_libraries(keelson_toml_keys PUBLIC keelson_stage)
keelson_options(keelson_toml_keys)
keelson_install_library(keelson_toml_keys)
