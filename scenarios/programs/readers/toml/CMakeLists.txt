# A file with [cluster] needs only these, so keelson-gate reads one without the tester of Linux programs.
set(key_sources cluster_keys.cc toml_keys.cc)
keelson_library(keelson_toml_keys keelson_stage SOURCES ${key_sources})
keelson_library(keelson_toml keelson_toml_keys keelson_harness keelson_tested_command keelson_protocols
                EXCEPT ${key_sources})
