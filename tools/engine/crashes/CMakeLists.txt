# Reports of runs that crash or hang. Scenario programs and GoogleTest programs share them.
keelson_library(keelson_crashes keelson_sim keelson_tripwire ${CMAKE_DL_LIBS})
