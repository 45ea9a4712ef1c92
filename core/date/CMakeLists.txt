keelson_library(keelson_date keelson_kv keelson_raft LEVEL hot)
