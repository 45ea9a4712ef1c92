# A mark that no run reaches is known only from the sources.
set(marks ${PROJECT_BINARY_DIR}/generated/tools/tester/marks_of_node.cc)
set(patterns core/*.cc core/*.h admin/*.cc admin/*.h)
list(TRANSFORM patterns PREPEND ${PROJECT_SOURCE_DIR}/)
file(GLOB_RECURSE marked_sources CONFIGURE_DEPENDS ${patterns})
add_custom_command(
  OUTPUT ${marks}
  COMMAND ${CMAKE_COMMAND} -DOUT=${marks} "-DPATTERNS=${patterns}" -P ${CMAKE_CURRENT_SOURCE_DIR}/list_marks.cmake
  DEPENDS list_marks.cmake ${marked_sources} VERBATIM)
keelson_alone(${marks})
set_source_files_properties(${marks} PROPERTIES SKIP_PRECOMPILE_HEADERS ON)

add_library(keelson_built_in_storms STATIC built_in_storms.cc chosen_storm.cc ${marks})
target_link_libraries(keelson_built_in_storms PUBLIC keelson_main keelson_storms)
keelson_options(keelson_built_in_storms)
if(KEELSON_LINUX_PROGRAMS)
  target_sources(keelson_built_in_storms PRIVATE cluster_file.cc)
  target_link_libraries(keelson_built_in_storms PUBLIC keelson_toml_keys)
endif()

add_executable(keelson-gate gate_main.cc)
target_link_libraries(keelson-gate PRIVATE keelson_built_in_storms)
keelson_program(keelson-gate)
# Storms are about 7 % faster with the static form of the same SQLite. The programs that ship keep the shared one, which
# gets the system's updates.
string(REGEX REPLACE "\\.so$" ".a" static_sqlite ${KEELSON_LIBRARY_sqlite3})
include(CheckCXXSourceCompiles)
set(CMAKE_REQUIRED_LIBRARIES -Wl,--whole-archive ${static_sqlite} -Wl,--no-whole-archive)
check_cxx_source_compiles("int main() {}" KEELSON_STATIC_SQLITE)
if(KEELSON_STATIC_SQLITE)
  target_link_libraries(keelson-gate PRIVATE ${CMAKE_REQUIRED_LIBRARIES})
endif()

add_executable(keelson-sim main.cc explore_command.cc recorded_faults.cc replay_recording.cc resemble_command.cc)
target_link_libraries(keelson-sim PRIVATE keelson_built_in_storms keelson_aws_promises keelson_aws_referee
                                          keelson_explored_cluster keelson_server)
if(KEELSON_LINUX_PROGRAMS)
  target_sources(keelson-sim PRIVATE keys_command.cc packaged_debugger.cc refused_command.cc scenario_files.cc
                 command_keys.cc doctor_command.cc init_command.cc)
  target_link_libraries(keelson-sim PRIVATE keelson_posix keelson_compose keelson_aws_extension)
endif()
keelson_program(keelson-sim)
# The CI recipes look for this script beside the tester.
if(CMAKE_RUNTIME_OUTPUT_DIRECTORY)
  configure_file(../ci/action/keelson-before ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/keelson-before COPYONLY)
endif()
