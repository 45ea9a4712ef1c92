keelson_library(keelson_stage keelson_sim PARTS secrets)
keelson_alone(failure_message.cc)  # A test links other sentences in the place of this file.
foreach(folder checker verdict faults property)
  add_subdirectory(${folder})
endforeach()
