# The tests with the label `basic`, which tools/test runs. They cover every part, take little time, and need only the
# packages of `tools/setup --tests`. `tools/test --all` runs the others, too.

# Every C++ test program is basic, except for these.
set(KEELSON_FURTHER_PROGRAMS packaged_servers s3_api_models)

set(KEELSON_BASIC_SCRIPTS
  house_rules hermetic unwinding links settings mutants_apply
  proof keelson_sim keelson_check tools_gtest_macros tools_first_commands tools_repro_files
  tools_command scenarios_programs_hosts scenarios_programs_one_leader scenarios_compose_networks
  real_probe_table real_kill real_startup real_stored_data real_topics real_dynamodb_access)
