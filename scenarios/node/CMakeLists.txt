foreach(folder cluster clients model oracles workloads routines storms explore walk)
  add_subdirectory(${folder})
endforeach()
