# Benchmarks, never timed tests. They are not in the default build: build one by its name, or all by the target
# `benchmarks`. tools/bench and bench/growth build the ones that they run.
add_custom_target(benchmarks)

# keelson_benchmark(NAME DEPENDENCY...): the program keelson-NAME-bench, from NAME_bench.cc.
function(keelson_benchmark name)
  add_executable(keelson-${name}-bench EXCLUDE_FROM_ALL ${name}_bench.cc)
  target_link_libraries(keelson-${name}-bench PRIVATE ${ARGN})
  add_dependencies(benchmarks keelson-${name}-bench)
endfunction()

if(benchmark_FOUND)
  keelson_benchmark(core keelson_raft keelson_sim benchmark::benchmark)
  keelson_program(keelson-core-bench hot)
else()
  keelson_leave_out(keelson-core-bench "Google Benchmark is not installed")
endif()
keelson_benchmark(world keelson_command_line keelson_scenarios)
keelson_benchmark(transaction keelson_command_line keelson_scenarios)
keelson_benchmark(growth keelson_command_line keelson_scenarios)
foreach(name world transaction growth)
  keelson_program(keelson-${name}-bench hot)
endforeach()
keelson_benchmark(disk keelson_command_line keelson_net)
keelson_benchmark(socket keelson_command_line keelson_net)
keelson_benchmark(cache keelson_base)
foreach(name disk socket cache)
  keelson_options(keelson-${name}-bench hot)
endforeach()
if(KEELSON_LINUX_PROGRAMS)
  keelson_benchmark(packaged keelson_programs)
  keelson_program(keelson-packaged-bench)
endif()

# The test of keelson-bench needs this one.
add_executable(keelson-floor floor/main.cc)
target_link_libraries(keelson-floor PRIVATE keelson_command_line keelson_net)
keelson_program(keelson-floor hot)
