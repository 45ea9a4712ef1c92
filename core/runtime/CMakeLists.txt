keelson_library(keelson_runtime keelson_base boost_context)
keelson_alone(fiber.cc)  # tests/hermetic lets only this file map memory.
