keelson_library(keelson_programs keelson_faults keelson_clients keelson_checker keelson_packaged)
file(GLOB sources CONFIGURE_DEPENDS deployment/*.cc harness/*.cc reader/*.cc workloads/*.cc)
target_sources(keelson_programs PRIVATE ${sources})
