add_subdirectory(crashes)

# The engine has no command line, so that tests (tools/gtest) need no more than this.
keelson_library(keelson_engine keelson_faults keelson_verdict keelson_crashes PRIVATE keelson_show keelson_files boost_json
                PARTS specs workers reruns runs failures reports)
