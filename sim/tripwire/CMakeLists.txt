# A library of its own: whoever links it has its calls of the operating system watched.
keelson_library(keelson_tripwire keelson_base ${CMAKE_DL_LIBS})
set_target_properties(keelson_tripwire PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)  # It replaces functions of those headers.
