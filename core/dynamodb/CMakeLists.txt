keelson_library(keelson_dynamodb keelson_access keelson_aws keelson_kv PARTS values expressions store operations partiql jobs)
