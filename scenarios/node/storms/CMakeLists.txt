keelson_library(keelson_storms keelson_all_protocols keelson_requests keelson_walk
                PARTS course harm parts repairs scripts user)
