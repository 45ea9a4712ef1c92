foreach(folder cluster clients model oracles workloads routines tours storms explore walk)
  add_subdirectory(${folder})
endforeach()
