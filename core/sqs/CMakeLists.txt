keelson_library(keelson_sqs keelson_access keelson_aws keelson_kv PARTS wire store receiving operations jobs)
