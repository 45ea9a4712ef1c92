keelson_library(keelson_aws keelson_http keelson_kv keelson_digest z LEVEL hot)
