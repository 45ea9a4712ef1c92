keelson_library(keelson_base fmt::fmt xxhash)
keelson_alone(check.cc)  # tests/hermetic lets only this file print.
# Most inputs of hash64() are short, and a call into the library costs as much as their hash.
keelson_alone(bytes.cc)
set_source_files_properties(bytes.cc PROPERTIES COMPILE_DEFINITIONS XXH_INLINE_ALL)
