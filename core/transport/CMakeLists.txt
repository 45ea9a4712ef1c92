keelson_library(keelson_transport keelson_raft keelson_date keelson_digest OpenSSL::SSL LEVEL hot)
keelson_alone(peer_tls.cc tls_stream.cc)
