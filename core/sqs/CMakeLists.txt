keelson_library(keelson_sqs keelson_access keelson_aws keelson_kv PARTS wire store receiving operations jobs)
keelson_alone(jobs/message_repair.cc jobs/queue_repair.cc)
