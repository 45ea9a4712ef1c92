keelson_proto(keelson_raft_proto raft.proto)
keelson_library(keelson_raft keelson_runtime LEVEL hot)
