keelson_library(keelson_http keelson_runtime boost_json pugixml prometheus-cpp-core LEVEL hot)
