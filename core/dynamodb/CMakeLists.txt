keelson_library(keelson_dynamodb keelson_access keelson_aws keelson_kv LEVEL hot PARTS values expressions store operations partiql jobs)
keelson_alone(jobs/table_repair.cc)
