keelson_library(keelson_checker keelson_base fmt::fmt boost_json)
keelson_alone(history_reader.cc)
