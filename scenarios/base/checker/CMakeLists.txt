keelson_library(keelson_checker keelson_base fmt::fmt boost_json PARTS reading linearizability transactions messages)
