set(KEELSON_FOLDER_LEVEL cold)
add_subdirectory(crashes)

# The one way from a seed to a verdict. It has no command line, so that tests (tools/gtest) need no more than this.
file(GLOB engine CONFIGURE_DEPENDS specs/*.cc workers/*.cc reruns/*.cc runs/*.cc failures/*.cc reports/*.cc)
add_library(keelson_engine STATIC ${engine} subprocess.cc this_program.cc)
target_link_libraries(keelson_engine PUBLIC keelson_faults keelson_verdict keelson_crashes
                                     PRIVATE keelson_show keelson_files boost_json)
keelson_alone(reruns/trials.cc)  # CI plants a bug in this file, and compiles it again.

# The subcommands, for Keelson or another project: program.h. The program keelson-sim is in keelson_sim.
file(GLOB commands CONFIGURE_DEPENDS gate/*.cc commands/*.cc)
add_library(keelson_main STATIC ${commands} command.cc program.cc)
target_link_libraries(keelson_main PUBLIC keelson_scenario keelson_engine
                                   PRIVATE keelson_show keelson_command_line boost_json pugixml)
foreach(name keelson_engine keelson_main)
  keelson_options(${name})
  keelson_install_library(${name})
endforeach()
