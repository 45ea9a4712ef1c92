keelson_library(keelson_aws keelson_http keelson_date keelson_kv keelson_digest z LEVEL hot)
