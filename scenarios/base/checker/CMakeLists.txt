keelson_library(keelson_checker keelson_base fmt::fmt boost_json LEVEL usual
                PARTS reading linearizability transactions messages)
keelson_alone(linearizability/history_reader.cc)
