# The HTTP and S3 clients, which the node's storms use too.
set(http_clients http/http_client.cc http/http_response.cc http/tolerant_parser.cc s3/s3_client.cc)
add_library(keelson_http_clients STATIC ${http_clients})
target_link_libraries(keelson_http_clients PUBLIC keelson_stage keelson_http keelson_digest)
keelson_options(keelson_http_clients)
keelson_install_library(keelson_http_clients)

if(KEELSON_LINUX_PROGRAMS)
  keelson_library(keelson_protocols keelson_system keelson_http_clients keelson_checker keelson_tripwire nghttp2)
  file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */*.cc)
  list(REMOVE_ITEM sources ${http_clients})
  target_sources(keelson_protocols PRIVATE ${sources})
endif()
