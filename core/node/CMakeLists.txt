keelson_library(keelson_node keelson_repair keelson_transport keelson_probe keelson_s3 keelson_dynamodb keelson_sqs keelson_events
                PARTS assembly)
