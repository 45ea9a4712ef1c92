keelson_library(keelson_http keelson_runtime boost_json pugixml prometheus-cpp-core)
if(KEELSON_PROFILE)
  # This file hashes addresses, so its counts would differ from build to build.
  keelson_alone(request_memory.cc)
  set_source_files_properties(request_memory.cc PROPERTIES SKIP_PRECOMPILE_HEADERS ON
                              COMPILE_OPTIONS "-fno-profile-arcs;-fno-branch-probabilities")
endif()
