keelson_library(keelson_base fmt::fmt xxhash LEVEL hot)
keelson_alone(bytes.cc check.cc)
# Most inputs of hash64() are short, and a call into the library costs as much as their hash.
set_source_files_properties(bytes.cc PROPERTIES COMPILE_DEFINITIONS XXH_INLINE_ALL)
