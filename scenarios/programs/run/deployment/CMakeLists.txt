keelson_library(keelson_deployment keelson_system PARTS storm output threads)
