# Stops the build if a source of the prebuilt files has changed. Otherwise the change would silently have no effect.
file(STRINGS ${CMAKE_CURRENT_LIST_DIR}/sources.sha256 lines)
foreach(line ${lines})
  string(REPLACE "  " ";" fields ${line})
  list(POP_FRONT fields stored source)
  # READ drops the carriage returns that a checkout on Windows adds.
  file(READ ${CMAKE_CURRENT_LIST_DIR}/../${source} text)
  string(SHA256 found "${text}")
  if(NOT found STREQUAL stored)
    message(FATAL_ERROR "sim/kernel/${source} has changed. Run tools/compile/prebuild.")
  endif()
endforeach()
