# Only properties need rapidcheck: without it, all else is there.
find_library(KEELSON_LIBRARY_rapidcheck rapidcheck)
if(KEELSON_LIBRARY_rapidcheck)
  keelson_library(keelson_property keelson_faults rapidcheck)
endif()
