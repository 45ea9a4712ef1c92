# Which tests run side by side. `ctest --preset release`, or any large -j, fills two lanes:
#
#   foreground  Tests that depend on real time. The lane has two slots for each core. A test that mostly waits takes
#               one slot; one that keeps a core or the disk busy, or asserts a time, takes more.
#   background  Tests that only compute, one for each core. They run at a low priority, and so use the processor time
#               that the foreground leaves without delaying it.
#
# Longer tests start first. A test that is not listed below takes one slot: in the background if it is a C++ program,
# and otherwise in the foreground.

# keelson_lane(LANE SLOTS NAME:SECONDS...): SECONDS is about what the test takes alone on two cores.
macro(keelson_lane lane slots)
  foreach(entry ${ARGN})
    string(REPLACE ":" ";" entry ${entry})
    list(POP_FRONT entry name seconds)
    set(schedule_of_${name} ${lane} ${slots} ${seconds})
  endforeach()
endmacro()

keelson_lane(foreground 1
  real_aws_faults_faults:30 real_balancers_retries:25 real_balancers_healthy_clients:20 real_access_required_keys:11
  real_balancers_silence:25 real_balancers_preference:15 real_operations_alerts:20 tools_suite_parts:60
  real_kubernetes:60 real_growth:40 real_sqs:33 real_cores:33 real_netns:27 real_operator:21 conformance_test:18
  real_guards:13 real_kill:13 real_rolling:13 recorder_test:11 real_startup:11 real_dynamodb:11 real_durable_load:10
  real_streams:8 real_caddy:7 real_haproxy:6 real_configurations:6 server_test:4 net_test:2 transport_test:1 simulate_test:1)
keelson_lane(foreground 2
  real_console_elections:77 real_console:48 package_debian:48 real_s3_matrix:26 real_console_data:23
  real_console_pages:23 show_page:19 real_recorder:18 real_recorder_netns:16 package_image:15 real_console_tasks:15
  real_few_rights:14 real_console_actions:14 real_events:13 real_runbooks:11 keelson_sim:9 real_console_orders:7
  real_access_secrets:30 real_access_browsers:20
  real_console_placement:7 real_s3_smoke:7 real_sqs_matrix:6 real_three_copies:6 real_runbooks_placement:25
  real_operations_day:35 real_console_claims:27 real_console_first_tries:27 real_console_searches:24
  real_console_deletions:23 real_console_https:9 real_console_menus:6 tools_report_pages:30)
# These shrink or measure within a span of real time, or their writes delay every sync on the disk. They need the whole
# lane, which is only empty at the start, so their times are overstated.
keelson_lane(foreground 4 planted_bugs:100 keelson_bench:99 real_s3_large:98)
keelson_lane(background 1
  short_logs:29 node_test:150 scenarios_test:50 damage_table:29 posix_test:25 tools_gtest_clients:150
  package_archive:31 tools_command:22 tools_races:60 tools_report_by_test:30 tools_power_losses:10
  tools_known_causes:15 tools_before:10 tools_kept_baselines:2 tools_gtest_newest_googletest:60 tools_shared_locals:20
  tools_gate_verdict:40 tools_lasting_failures:20 tools_repro_files:3 tools_needed_faults:20 tools_gtest_cluster:10
  scenarios_compose_web_shop:12 scenarios_compose_manual:12 scenarios_compose_failures:6
  proof:8 proof_of_logs:4 proof_traces:15 scenarios_programs_one_leader:8 scenarios_programs_balancers:75
  guest:58 described_programs:52 package_library:120 linux_guests:41 state_test:27 properties_test:24
  mutants_self_test:18 packaged_test:15 packaged_servers:15 ci:14 house_rules:13 tools_changed:8 hermetic_self_test:8 described_stores:8
  scenarios_programs_workloads:15 scenarios_programs_antithesis:15 scenarios_programs_computing:35
  scenarios_aws_examples:20 scenarios_aws_scenario_files:6 scenarios_aws_aws_flag:2
  scenarios_aws_referee:8 scenarios_aws_verdict:10 scenarios_aws_reaching_it:6
  scenarios_programs_tactics:14 scenarios_programs_scripts:9 scenarios_programs_roles:2 scenarios_programs_etcd_grpc:1
  described_faults:7 storage_test:5 debugger:5 lint:4 placement_test:4 package_tutorial:140 release_check:3
  scenarios_programs_upgrade_examples:15
  scenarios_programs_generated_workloads:40 scenarios_programs_zookeeper:24 house_rules_self_test:2 hermetic:2)

cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
math(EXPR foreground_slots "2 * ${cores}")
set(CTEST_RESOURCE_SPEC_FILE ${PROJECT_BINARY_DIR}/test_lanes.json)
set(CTEST_RESOURCE_SPEC_FILE ${CTEST_RESOURCE_SPEC_FILE} PARENT_SCOPE)
file(CONFIGURE OUTPUT ${CTEST_RESOURCE_SPEC_FILE} CONTENT [[{"version": {"major": 1, "minor": 0}, "local": [{
  "foreground": [{"id": "0", "slots": ${foreground_slots}}], "background": [{"id": "0", "slots": ${cores}}]}]}
]])

find_program(GNU_TIME time)

# keelson_add_test(NAME COMMAND...): registers a test in its lane. Each run appends its user, system and real seconds
# to test_times.tsv in the build folder.
function(keelson_add_test name)
  set(schedule background 1 1)
  if(DEFINED schedule_of_${name})
    set(schedule ${schedule_of_${name}})
  elseif(KEELSON_PYTHON IN_LIST ARGN)
    set(schedule foreground 1 5)
  endif()
  list(POP_FRONT schedule lane slots seconds)
  if(slots GREATER foreground_slots)
    set(slots ${foreground_slots})
  endif()
  list(PREPEND ARGN ${KEELSON_PYTHON} -IS ${PROJECT_SOURCE_DIR}/tests/support/no_skips.py)
  if(lane STREQUAL background)
    list(PREPEND ARGN nice -n 10)
  endif()
  if(GNU_TIME)
    list(PREPEND ARGN ${GNU_TIME} --quiet --append --output=${PROJECT_BINARY_DIR}/test_times.tsv
                      "--format=${name}\t%U\t%S\t%e")
  endif()
  add_test(NAME ${name} COMMAND ${ARGN})
  set_tests_properties(${name} PROPERTIES RESOURCE_GROUPS ${lane}:${slots} COST ${seconds})
  if(name MATCHES "^(real|package)_")
    set_tests_properties(${name} PROPERTIES LABELS ${CMAKE_MATCH_1})
  endif()
  if(name IN_LIST KEELSON_BASIC_PROGRAMS OR name IN_LIST KEELSON_BASIC_SCRIPTS)
    set_property(TEST ${name} APPEND PROPERTY LABELS basic)
  endif()
  if(name IN_LIST KEELSON_LONG_TESTS)
    set_property(TEST ${name} APPEND PROPERTY LABELS long)
  endif()
  if(name MATCHES "^real_")
    set_tests_properties(${name} PROPERTIES TIMEOUT 600)
  endif()
endfunction()
