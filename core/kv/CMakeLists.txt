keelson_proto(keelson_kv_proto kv.proto)
keelson_library(keelson_kv keelson_raft)
