keelson_library(keelson_main keelson_scenario keelson_engine PRIVATE keelson_show keelson_command_line boost_json pugixml
                PARTS gate commands)
