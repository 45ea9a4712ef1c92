# A library of its own: whoever links it has its calls of the operating system watched.
keelson_library(keelson_tripwire keelson_base ${CMAKE_DL_LIBS} EXCEPT waits.cc)
# Only simulated tests link this one, so the tester's own threads and locks stay as they are.
keelson_library(keelson_tripwire_waits keelson_tripwire SOURCES waits.cc)
# Both replace functions of those headers.
set_target_properties(keelson_tripwire keelson_tripwire_waits PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
