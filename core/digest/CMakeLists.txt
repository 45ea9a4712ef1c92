keelson_library(keelson_digest keelson_base OpenSSL::Crypto z)
