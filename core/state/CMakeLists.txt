keelson_library(keelson_state keelson_kv keelson_storage LEVEL hot)
