add_subdirectory(crashes)

# The one way from a seed to a verdict. It has no command line, so that tests (tools/gtest) need no more than this.
keelson_library(keelson_engine keelson_faults keelson_verdict keelson_crashes PRIVATE keelson_show keelson_files boost_json
                SOURCES subprocess.cc this_program.cc PARTS specs workers reruns runs failures reports)

# The subcommands, for Keelson or another project: program.h. The program keelson-sim is in keelson_sim.
keelson_library(keelson_main keelson_scenario keelson_engine PRIVATE keelson_show keelson_command_line boost_json pugixml
                SOURCES command.cc program.cc PARTS gate commands)
