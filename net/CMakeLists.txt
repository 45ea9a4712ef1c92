keelson_library(keelson_net keelson_runtime fmt::fmt uring Threads::Threads)
add_subdirectory(recorder)
add_subdirectory(tls)
