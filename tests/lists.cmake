# The tests with the label `basic`, which tools/test runs. They cover every part, take little time, and need only the
# packages of `tools/setup --tests`. `tools/test --all` runs the others, too.

# Compiling a test program takes far longer than running it. So where a part's program is large, a script below tests
# that part instead.
set(KEELSON_BASIC_PROGRAMS
  base_test raft_test kv_test http_test coordinator_test recovery_test events_test admin_nodes_test sim_test
  storm_parts_test net_test show_test)

set(KEELSON_BASIC_SCRIPTS
  house_rules hermetic unwinding links settings mutants_apply
  proof keelson_sim keelson_check tools_gtest_macros tools_first_commands tools_repro_files
  tools_command scenarios_programs_hosts scenarios_programs_one_leader scenarios_compose_networks
  real_probe_table real_kill real_startup real_stored_data real_topics real_dynamodb_access)

# tools/test builds only this target. The scripts run the further programs.
add_custom_target(basic-tests)
add_dependencies(basic-tests ${KEELSON_BASIC_PROGRAMS}
  keelson keelson-man keelsonctl keelson-sim keelson-gate keelson-check gtest-specimens)
if(NOT CMAKE_CROSSCOMPILING)
  add_dependencies(basic-tests sanitized-specimen)
endif()
