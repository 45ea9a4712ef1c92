# Refuses an old compiler at once, because its first error would come minutes later and name another cause.

block()
  set(oldest_GNU 16)
  set(oldest_Clang 22)
  if(CMAKE_CROSSCOMPILING)
    math(EXPR oldest_GNU "${oldest_GNU} - 1")  # conda-forge's cross compiler for the preset arm64 is one version behind.
  endif()
  set(oldest ${oldest_${CMAKE_CXX_COMPILER_ID}})
  if(oldest AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS oldest)
    message(FATAL_ERROR "Keelson needs GCC ${oldest_GNU} or Clang ${oldest_Clang}, or a later version. "
                        "${CMAKE_CXX_COMPILER} has version ${CMAKE_CXX_COMPILER_VERSION}. "
                        "Name another compiler in CXX, and use an empty build folder.")
  endif()
endblock()
