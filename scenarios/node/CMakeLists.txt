foreach(folder cluster clients model oracles workloads tours all_protocols storms explore walk)
  add_subdirectory(${folder})
endforeach()
