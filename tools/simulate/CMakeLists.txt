add_subdirectory(crashes)

# The library that runs scenarios, of Keelson or of another project: program.h. The program keelson-sim is in keelson_sim.
keelson_library(keelson_main keelson_scenario keelson_crashes PARTS workers runs failures reports gate commands)
target_link_libraries(keelson_main PRIVATE keelson_show keelson_command_line boost_json pugixml ${CMAKE_DL_LIBS})
