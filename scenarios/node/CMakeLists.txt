foreach(folder cluster clients model oracles workloads all_protocols storms explore)
  add_subdirectory(${folder})
endforeach()
