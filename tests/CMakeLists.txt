include(functions.cmake)

# Helpers that several test programs share. Each is compiled once.
keelson_test_library(test_directory net/temporary_directory.cc)
keelson_test_library(test_map_store core/kv/map_store.cc)
keelson_test_library(test_promise properties/promise.cc)
file(GLOB conformance_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/conformance/*_properties.cc)
keelson_test_library(test_conformance ${conformance_sources} conformance/sim_world.cc)

keelson_alone(
  admin/admin_router_test.cc core/http/http_server_test.cc core/http/request_body_test.cc core/node/snapshot_test.cc
  core/s3/body_test.cc core/state/state_bodies_test.cc core/state/state_mark_test.cc core/state/state_snapshot_test.cc core/state/state_store_test.cc
  core/state/transaction_properties_test.cc core/storage/wal_compaction_test.cc core/storage/wal_upkeep_test.cc core/transport/transport_test.cc
  scenarios/checker/queue_rules_test.cc scenarios/checker/smallest_test.cc scenarios/node/oracles/probe_claim_test.cc scenarios/node/oracles/quorum_checks_test.cc
  scenarios/node/oracles/raft_checks_test.cc scenarios/node/oracles/store_models_test.cc scenarios/node/oracles/wire_tap_test.cc
  sim/disk_harm_test.cc sim/world_test.cc tools/show/story_test.cc)

keelson_tests(base_test core/base keelson_base)
keelson_tests(digest_test core/digest keelson_digest)
keelson_tests(runtime_test core/runtime keelson_runtime)
# Compilers translate noexcept and handlers differently when they optimize.
add_executable(optimized_unwinding_test core/runtime/unwinding_test.cc)
target_link_libraries(optimized_unwinding_test PRIVATE keelson_runtime GTest::gtest_main)
keelson_options(optimized_unwinding_test hot)
keelson_add_test(optimized_unwinding_test $<TARGET_FILE:optimized_unwinding_test> --gtest_brief=1)
keelson_tests(storage_test core/storage keelson_storage keelson_sim)
keelson_tests(raft_test core/raft keelson_raft keelson_raft_proto)
target_compile_definitions(raft_test PRIVATE GOLDEN_FOLDER="${CMAKE_CURRENT_SOURCE_DIR}/golden/raft")
keelson_tests(transport_test core/transport keelson_scenarios keelson_net test_directory)
target_sources(transport_test PRIVATE core/transport/certificates.cc)
keelson_tests(kv_test core/kv keelson_kv keelson_kv_proto rapidcheck test_map_store)
keelson_tests(state_test core/state keelson_state keelson_sim rapidcheck test_map_store)
keelson_tests(http_test core/http keelson_http keelson_sim)
keelson_tests(access_test core/access keelson_access)
target_sources(access_test PRIVATE core/access/naive_evaluator.cc)
keelson_tests(aws_test core/aws keelson_s3 keelson_dynamodb keelson_sqs)
keelson_tests(probe_test core/probe keelson_probe)
keelson_tests(s3_test core/s3 keelson_s3)
keelson_split_test(s3_test s3_api_models *OfTheModelsIsInTheTable)
keelson_tests(dynamodb_test core/dynamodb keelson_dynamodb rapidcheck)
keelson_tests(sqs_test core/sqs keelson_sqs rapidcheck)
keelson_tests(sns_test core/sns keelson_sns)
keelson_tests(events_test core/events keelson_events)
keelson_tests(coordinator_test core/coordinator keelson_scenarios)
keelson_tests(placement_test core/placement keelson_placement)
keelson_tests(recovery_test core/recovery keelson_recovery)
keelson_tests(node_test core/node keelson_scenarios)
keelson_tests(admin_test admin keelson_admin)
target_sources(admin_test PRIVATE admin/backup/backup_format_test.cc admin/listener_under_test.cc)
keelson_tests(admin_nodes_test admin/nodes keelson_scenarios)
keelson_tests(sim_test sim keelson_sim keelson_tripwire rapidcheck)
keelson_tests(recorder_test net/recorder keelson_recorder keelson_net keelson_sim test_conformance test_directory)
if(KEELSON_LINUX_PROGRAMS)
  # A program as others write them, that posix_test runs on simulated machines.
  add_library(guest MODULE sim/posix/guest.cc sim/posix/guest_on_linux.cc)
  target_include_directories(guest PRIVATE ${PROJECT_SOURCE_DIR})
  add_library(guest_alone MODULE sim/posix/guest_alone.cc)
  set_target_properties(guest guest_alone PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  keelson_tests(posix_test sim/posix keelson_posix)
  add_dependencies(posix_test guest guest_alone)
  # Programs that know nothing of Keelson; packaged_test and planted_bugs run them unchanged.
  add_executable(ordinary sim/kernel/ordinary/program.cc)
  add_executable(counter sim/kernel/ordinary/counter.cc)
  target_link_libraries(ordinary PRIVATE Threads::Threads)
  target_link_libraries(counter PRIVATE Threads::Threads)
  keelson_tests(packaged_test sim/kernel keelson_packaged keelson_posix test_directory)
  target_sources(packaged_test PRIVATE sim/kernel/storm.cc)
  add_dependencies(packaged_test ordinary)
  keelson_split_test(packaged_test packaged_servers EtcdTest.*:MemcachedTest.*:NginxTest.*:PostgresTest.*)
  keelson_tests(tested_command_test scenarios/command keelson_tested_command)
  add_executable(run-simulated sim/kernel/run_simulated.cc)
  target_link_libraries(run-simulated PRIVATE keelson_packaged)
  keelson_options(run-simulated)
  add_executable(disk-steps sim/kernel/ext4/disk_steps.cc)
  keelson_options(disk-steps)
  add_executable(power-losses sim/kernel/ext4/power_losses.cc)
  target_link_libraries(power-losses PRIVATE keelson_packaged)
  keelson_options(power-losses)
endif()
keelson_tests(net_test net keelson_net test_directory)
target_sources(net_test PRIVATE net/refused_calls.cc)
keelson_tests(scenarios_test scenarios keelson_scenarios rapidcheck)
file(GLOB scenarios_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/scenarios/protocols/*_test.cc
     ${CMAKE_CURRENT_SOURCE_DIR}/scenarios/faults/*_test.cc ${CMAKE_CURRENT_SOURCE_DIR}/scenarios/node/oracles/*_test.cc)
target_sources(scenarios_test PRIVATE scenarios/metamorphic_story.cc ${scenarios_sources})
if(KEELSON_LINUX_PROGRAMS)
  target_link_libraries(scenarios_test PRIVATE keelson_protocols)
else()
  set_source_files_properties(scenarios/protocols/stale_read_test.cc PROPERTIES HEADER_FILE_ONLY ON)
endif()

# The properties that both worlds promise, and the worlds.
keelson_tests(conformance_test conformance keelson_net keelson_sim test_conformance test_directory)
target_sources(conformance_test PRIVATE conformance/net_world.cc)

# Tests of the tree and of the object code, and the tests of those tests.
keelson_script_test(house_rules house_rules/house_rules.py ${PROJECT_SOURCE_DIR})
keelson_script_test(action_names core/access/action_names_test.py)
keelson_script_test(house_rules_self_test house_rules/house_rules_test.py)
set(hermetic_libraries)
foreach(library base digest runtime storage raft transport kv state coordinator placement recovery http access aws probe s3 dynamodb sqs sns events node
        admin aws_faults)
  if(TARGET keelson_${library})
    list(APPEND hermetic_libraries $<TARGET_FILE:keelson_${library}>)
  endif()
endforeach()
keelson_script_test(hermetic hermetic/hermetic.py ${hermetic_libraries})
keelson_script_test(unwinding hermetic/unwinding.py $<TARGET_FILE:keelson> $<TARGET_FILE:keelson-sim>)
keelson_script_test(hermetic_self_test hermetic/hermetic_test.py ${CMAKE_CXX_COMPILER})
keelson_script_test(settings tools/settings_test.py $<TARGET_FILE:keelson> ${PROJECT_BINARY_DIR}/man/keelson.1)
keelson_script_test(links pages/links_test.py)
keelson_script_test(pages pages/pages_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
if(KEELSON_LINUX_PROGRAMS)
  foreach(subject programs stores faults)
    keelson_script_test(described_${subject} scenarios/programs/${subject}_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  endforeach()
  keelson_script_test(planted_bugs sim/kernel/planted_bugs_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  keelson_script_test(debugger sim/kernel/debugger_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
endif()
keelson_script_test(mutants_self_test mutants/mutants_test.py)
keelson_script_test(mutants_apply ../tools/mutants --check)
keelson_script_test(keelson_sim tools/keelson_sim_test.py $<TARGET_FILE:keelson-sim>)
if(TARGET c-raft-sim)
  keelson_script_test(guest tools/guest_test.py $<TARGET_FILE:c-raft-sim>)
endif()
if(TARGET linux-sim)
  keelson_script_test(linux_guests tools/linux_guests_test.py $<TARGET_FILE:linux-sim>)
endif()
keelson_script_test(lint tools/lint_test.py)
keelson_script_test(ci tools/ci_test.py $<TARGET_FILE:keelson-sim>)
keelson_script_test(release_check tools/release_check_test.py $<TARGET_FILE:keelson-sim>)
# keelson-sim with other sentences of the nemesis, for tools/test_rewording.py.
add_executable(reworded-sim tools/reworded_sentences.cc $<TARGET_OBJECTS:keelson-sim>)
get_target_property(libraries_of_sim keelson-sim LINK_LIBRARIES)
target_link_libraries(reworded-sim PRIVATE ${libraries_of_sim})
keelson_test_options(reworded-sim)
keelson_tests(show_test tools/show keelson_show keelson_scenarios)
keelson_tests(simulate_test tools/simulate keelson_main boost_json)
add_executable(gtest-specimens tools/gtest/specimens.cc tools/gtest/situations.cc)
target_link_libraries(gtest-specimens PRIVATE keelson_gtest keelson_main GTest::gtest)
keelson_test_options(gtest-specimens)
if(NOT CMAKE_CROSSCOMPILING)
  add_executable(sanitized-specimen tools/gtest/sanitized.cc)
  target_link_libraries(sanitized-specimen PRIVATE keelson_gtest -fsanitize=address)
  target_compile_options(sanitized-specimen PRIVATE -O0 -fsanitize=address)
endif()
keelson_script_test(show_page tools/show_page_test.py $<TARGET_FILE:keelson-sim>)
keelson_tests(load_test tools keelson_load)
keelson_script_test(keelson_bench tools/keelson_bench_test.py $<TARGET_FILE:keelson-bench>
                    $<TARGET_FILE:keelson> $<TARGET_FILE:keelson-floor>)

keelson_tests(ctl_test tools/ctl keelson_ctl)
keelson_tests(server_test tools/server keelson_server test_directory)

# Real processes on real sockets. These scripts take the server as their argument; pytest files need no line.
keelson_script_test(real_probing support/probing_test.py)
keelson_script_test(real_durable_load support/durable_load_test.py)
file(GLOB real_tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} real/*/*_test.py)
foreach(script ${real_tests})
  string(REGEX REPLACE ".*/(.*)_test.py" "real_\\1" name ${script})
  keelson_script_test(${name} ${script} $<TARGET_FILE:keelson>)
endforeach()
keelson_script_test(real_runbooks_placement real/operations/runbooks_test.py $<TARGET_FILE:keelson> --placement)
# Its short form; the whole table has the AWS CLI, the balancer, and killed leaders too.
keelson_script_test(real_s3_matrix real/s3/s3_matrix.py $<TARGET_FILE:keelson>
                    --clients boto3,s3cmd,s3cmd-default,restic --kinds follower)
keelson_script_test(real_s3_differential real/s3/s3_differential.py $<TARGET_FILE:keelson> --steps 200)
# 5 GiB by hand.
keelson_script_test(real_s3_large real/s3/s3_large.py $<TARGET_FILE:keelson> --bytes 256MiB)
# Without the AWS CLI, which is a process a request.
keelson_script_test(real_sqs_matrix real/queues/sqs_matrix.py $<TARGET_FILE:keelson> --clients json,query,boto3)
keelson_pytest_files()

# What is installed, and who builds on it.
keelson_script_test(package_library package/library_test.py ${PROJECT_BINARY_DIR})
keelson_script_test(package_debian package/debian_test.py ${PROJECT_BINARY_DIR})
keelson_script_test(package_image package/image_test.py ${PROJECT_BINARY_DIR})
keelson_script_test(package_tutorial package/tutorial_test.py ${PROJECT_BINARY_DIR})

# Promises over generated stories, shrunk by rapidcheck.
keelson_tests(properties_test properties keelson_scenarios keelson_property test_promise)
target_sources(properties_test PRIVATE scenarios/property/property_test.cc properties/stories.cc properties/story.cc)

# Races between a read and the write that depends on it, and which conditions of batches they need.
keelson_tests(conditions_test conditions keelson_scenarios)
target_sources(conditions_test PRIVATE conditions/race.cc conditions/race_file.cc conditions/recovery_steps.cc
               conditions/steps.cc)
target_compile_definitions(conditions_test PRIVATE SOURCE_FOLDER="${PROJECT_SOURCE_DIR}")
add_executable(storm-conditions conditions/storm_conditions.cc)
target_link_libraries(storm-conditions PRIVATE keelson_scenarios)
keelson_test_options(storm-conditions)

keelson_script_test(keelson_check tools/keelson_check_test.py $<TARGET_FILE:keelson-check>)
keelson_tests(checker_test scenarios/checker keelson_checker rapidcheck test_promise)
target_sources(checker_test PRIVATE scenarios/checker/generated_histories.cc scenarios/checker/naive_checker.cc
               scenarios/checker/naive_objects.cc scenarios/checker/naive_transactions.cc)

# Every schedule within a bound: the search, and the cluster that it is for.
keelson_tests(explore_test sim/explore keelson_explore)
keelson_tests(explored_cluster_test scenarios/node/explore keelson_explored_cluster)
keelson_tests(walk_test scenarios/node/walk keelson_walk)

# The proof of the probe's claim, and the program by which proof/test_traces.py compares the storms' checker with it.
keelson_script_test(proof proof/proof_test.py)
keelson_script_test(proof_of_logs proof/log_proof_test.py)
add_executable(model-steps proof/model_steps.cc)
target_link_libraries(model-steps PRIVATE keelson_scenarios)
keelson_test_options(model-steps)

keelson_optimized(storage_test placement_test)
if(NOT KEELSON_SANITIZE)
  # SQLite allocates much in this test. The programs that ship use tcmalloc, too.
  target_link_libraries(state_test PRIVATE ${TCMALLOC})
endif()

add_subdirectory(fuzz)
