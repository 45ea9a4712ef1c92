keelson_library(keelson_access keelson_aws keelson_kv LEVEL hot)
