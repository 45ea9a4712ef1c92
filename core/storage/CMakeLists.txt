# Of Raft it includes only core/raft/types.h, for entries and HardState.
keelson_library(keelson_storage keelson_raft keelson_runtime sqlite3)
