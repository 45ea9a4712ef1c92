add_library(keelson_built_in_storms STATIC built_in_storms.cc)
target_link_libraries(keelson_built_in_storms PUBLIC keelson_main keelson_scenarios keelson_aws_promises keelson_aws_referee)
keelson_options(keelson_built_in_storms)

add_executable(keelson-gate gate_main.cc)
target_link_libraries(keelson-gate PRIVATE keelson_built_in_storms)
keelson_program(keelson-gate)

add_executable(keelson-sim main.cc explore_command.cc recorded_faults.cc replay_recording.cc resemble_command.cc)
target_link_libraries(keelson-sim PRIVATE keelson_built_in_storms keelson_explored_cluster keelson_server)
if(KEELSON_LINUX_PROGRAMS)
  target_sources(keelson-sim PRIVATE keys_command.cc packaged_debugger.cc refused_command.cc scenario_files.cc
                 baseline_folder.cc command_keys.cc doctor_command.cc init_command.cc scenario_text.cc)
  target_link_libraries(keelson-sim PRIVATE keelson_posix keelson_compose keelson_aws_extension)
endif()
keelson_program(keelson-sim)
