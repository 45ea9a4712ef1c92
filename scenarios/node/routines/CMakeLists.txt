keelson_library(keelson_all_protocols keelson_workloads)  # Releases have installed it under this name.
