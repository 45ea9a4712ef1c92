foreach(folder base clients node programs aws applications)
  add_subdirectory(${folder})
endforeach()
if(KEELSON_TESTS)
  add_subdirectory(examples/guests)
endif()

# What other projects link. keelson::scenario is for any system, and needs the simulator alone; keelson::cluster is
# for scenarios about Keelson's own nodes.
add_library(keelson_scenario INTERFACE)
target_link_libraries(keelson_scenario INTERFACE keelson_faults keelson_stage)
add_library(keelson_cluster INTERFACE)
target_link_libraries(keelson_cluster INTERFACE keelson_scenarios)
foreach(library keelson_scenario keelson_cluster)
  keelson_install_library(${library})
endforeach()
