# The lists of tests. CI runs every test that is not long.

# `tools/test --long` runs these, every night and for every release. Each takes more than about 13 processor seconds, or
# mostly waits, or needs the packages of `tools/setup --bench`. All C++ tests stay in CI, and so does a test of each
# interface. `tools/test` writes the times to out/test/times.tsv.
set(KEELSON_LONG_TESTS
  ci described_programs guest hermetic_self_test keelson_bench linux_guests mutants_self_test package_archive
  package_debian package_image package_tutorial planted_bugs real_access_secrets real_aws_faults_faults
  real_balancers_retries real_balancers_silence real_console_claims real_console_data real_console_elections
  real_console_first_tries real_console_pages real_console_searches real_cores real_events real_few_rights real_growth
  real_kubernetes real_operations_backup_files real_operations_day real_runbooks_placement real_s3_differential
  real_s3_large real_s3_matrix release_check scenarios_aws_examples scenarios_aws_reaching_it
  scenarios_aws_scenario_files scenarios_aws_slowness scenarios_aws_verdict scenarios_compose_failures
  scenarios_compose_manual scenarios_compose_verdicts scenarios_compose_web_shop scenarios_programs_aimed_resets
  scenarios_programs_alive scenarios_programs_antithesis scenarios_programs_balancers scenarios_programs_calibration
  scenarios_programs_computing scenarios_programs_controls scenarios_programs_failovers scenarios_programs_fair_faults
  scenarios_programs_file_system scenarios_programs_final_reads scenarios_programs_generated_workloads
  scenarios_programs_healing scenarios_programs_sanitizers scenarios_programs_scripts scenarios_programs_tactics
  scenarios_programs_workloads scenarios_programs_zookeeper tools_before tools_built_files tools_campaigns
  tools_changed tools_configuring tools_excuses tools_fronts tools_gate_verdict tools_gtest_applications
  tools_gtest_clients tools_gtest_cluster tools_gtest_late_requests tools_gtest_marks tools_gtest_newest_googletest
  tools_gtest_placements tools_gtest_sdk tools_known_causes tools_lasting_failures tools_needed_faults
  tools_one_verdict tools_places tools_production tools_race_reports tools_renames tools_report_pages tools_rewording
  tools_runners tools_secrets tools_self_timing tools_shared_locals tools_stored_marks tools_suite_parts)

# Without an option, `tools/test` runs only the basic tests below. They cover every part, take little time, and need only
# the packages of `tools/setup --tests`.
#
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
