keelson_library(keelson_dynamodb keelson_access keelson_aws keelson_kv PARTS values expressions store operations partiql jobs)
keelson_alone(jobs/index_repair.cc jobs/stream_repair.cc jobs/table_repair.cc)
