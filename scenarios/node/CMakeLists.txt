foreach(folder cluster clients model oracles workloads routines tours requests storms explore walk)
  add_subdirectory(${folder})
endforeach()
