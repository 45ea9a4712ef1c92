# Refuses an old compiler at once, because its first error would come minutes later and name another cause.

block()
  set(oldest_GNU 16)
  set(oldest_Clang 22)
  set(oldest ${oldest_${CMAKE_CXX_COMPILER_ID}})
  # Debian has no newer cross compiler for the preset arm64.
  if(oldest AND NOT CMAKE_CROSSCOMPILING AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS oldest)
    message(FATAL_ERROR "Keelson needs GCC ${oldest_GNU} or Clang ${oldest_Clang}, or a later version. "
                        "${CMAKE_CXX_COMPILER} has version ${CMAKE_CXX_COMPILER_VERSION}. "
                        "Name another compiler in CXX, and use an empty build folder.")
  endif()
endblock()
