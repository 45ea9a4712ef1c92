foreach(folder cluster clients model oracles workloads all_protocols storms explore walk)
  add_subdirectory(${folder})
endforeach()
