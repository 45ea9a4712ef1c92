# The units that span several libraries. Every other library is a unit by itself.
#
# * A unit should compile within a minute, so that more cores still shorten the build. Above about 20,000 lines, GCC
#   also needs too much memory.
# * A program links a whole unit, with all that it needs. So a unit must not join the targets that
#   docs/testing/library-reference.md lists with different needs.
# * The units depend on each other without a cycle.

keelson_unit(consensus digest raft kv date transport)
keelson_unit(store storage state coordinator)
keelson_unit(s3 http aws access probe s3)
keelson_unit(services dynamodb sqs sns events)
keelson_unit(node placement recovery repair node)
keelson_unit(admin backup admin)

keelson_unit(scenario stage faults)
keelson_unit(search explore explored_cluster walk)
keelson_unit(oracles nodes clients model oracles)
keelson_unit(workloads workloads tours all_protocols requests)
keelson_unit(engine verdict crashes show engine)

keelson_unit(deployments system deployment protocols harness)
keelson_unit(programs run tested_command toml programs)
keelson_unit(clouds images compose aws_promises aws_referee aws_extension)

# The quick build optimises these too, because storms spend much of their time in them.
keelson_archives(KEELSON_ALWAYS_OPTIMIZED keelson_base keelson_runtime keelson_sim keelson_digest keelson_raft keelson_kv
                 keelson_date keelson_transport)
