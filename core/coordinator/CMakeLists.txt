keelson_library(keelson_coordinator keelson_state keelson_date keelson_kv keelson_raft LEVEL hot)
keelson_alone(shard_mover.cc)
