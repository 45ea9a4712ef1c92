keelson_library(keelson_runtime keelson_base boost_context LEVEL hot)
keelson_alone(fiber.cc)
