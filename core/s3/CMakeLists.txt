keelson_proto(keelson_s3_proto s3.proto)
keelson_library(keelson_s3 keelson_access keelson_aws keelson_kv PARTS wire store access buckets objects jobs)
