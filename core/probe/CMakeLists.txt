keelson_library(keelson_probe keelson_http keelson_kv LEVEL hot)
