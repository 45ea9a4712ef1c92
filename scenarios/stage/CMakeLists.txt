keelson_library(keelson_stage keelson_sim)
keelson_alone(failure_message.cc)
