# Benchmarks, never timed tests. They are not in the default build: build one by its name, or all by the target
# `benchmarks`. tools/bench and bench/node/growth build the ones that they run.
add_custom_target(benchmarks)

# keelson_benchmark(FOLDER NAME DEPENDENCY...): the program keelson-NAME-bench, from FOLDER/NAME_bench.cc.
function(keelson_benchmark folder name)
  add_executable(keelson-${name}-bench EXCLUDE_FROM_ALL ${folder}/${name}_bench.cc)
  target_link_libraries(keelson-${name}-bench PRIVATE ${ARGN})
  add_dependencies(benchmarks keelson-${name}-bench)
endfunction()

if(benchmark_FOUND)
  keelson_benchmark(parts core keelson_raft keelson_sim benchmark::benchmark)
  keelson_program(keelson-core-bench hot)
else()
  keelson_leave_out(keelson-core-bench "Google Benchmark is not installed")
endif()
keelson_benchmark(worlds world keelson_command_line keelson_scenarios)
keelson_benchmark(worlds transaction keelson_command_line keelson_scenarios)
keelson_benchmark(worlds growth keelson_command_line keelson_scenarios)
foreach(name world transaction growth)
  keelson_program(keelson-${name}-bench hot)
endforeach()
keelson_benchmark(parts disk keelson_command_line keelson_net)
keelson_benchmark(parts socket keelson_command_line keelson_net)
keelson_benchmark(parts cache keelson_base)
foreach(name disk socket cache)
  keelson_options(keelson-${name}-bench hot)
endforeach()
if(KEELSON_LINUX_PROGRAMS)
  keelson_benchmark(worlds packaged keelson_programs)
  keelson_program(keelson-packaged-bench)
endif()

# The test of keelson-bench needs this one.
add_executable(keelson-floor floor/main.cc)
target_link_libraries(keelson-floor PRIVATE keelson_command_line keelson_net)
keelson_program(keelson-floor hot)
