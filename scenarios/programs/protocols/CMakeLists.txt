# The HTTP and S3 clients, which the node's storms use too.
set(http_clients http/http_client.cc http/http_response.cc http/tolerant_parser.cc s3/s3_client.cc)
keelson_library(keelson_http_clients keelson_stage keelson_http keelson_digest SOURCES ${http_clients})

if(KEELSON_LINUX_PROGRAMS)
  keelson_library(keelson_protocols keelson_system keelson_http_clients keelson_checker keelson_tripwire nghttp2
                  PARTS * EXCEPT ${http_clients})
endif()
