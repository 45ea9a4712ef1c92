keelson_library(keelson_toml keelson_harness keelson_tested_command keelson_protocols)
target_compile_options(keelson_toml PRIVATE -O1)  # It runs once, before the runs.
