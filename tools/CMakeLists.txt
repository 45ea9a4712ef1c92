# keelson_tool(PROGRAM FOLDER LIBRARY DEPENDENCY...): the program whose main.cc is in FOLDER. What else is there is a
# library, so that tests can link it.
function(keelson_tool program folder library)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*.cc)
  list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/main.cc)
  add_library(${library} STATIC ${sources})
  target_link_libraries(${library} PUBLIC ${ARGN})
  keelson_options(${library})
  add_executable(${program} ${folder}/main.cc)
  target_link_libraries(${program} PRIVATE ${library})
  keelson_program(${program})
endfunction()

keelson_library(keelson_files keelson_base fmt::fmt SOURCES common/files.cc)
keelson_library(keelson_command_line keelson_files SOURCES common/command_line.cc)
add_subdirectory(show)
add_subdirectory(engine)
add_subdirectory(simulate)
if(TARGET keelson_property)
  add_subdirectory(gtest)
else()
  keelson_leave_out("keelson::gtest and keelson::property" "rapidcheck was not found")
endif()

if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

add_executable(keelson-training EXCLUDE_FROM_ALL training/main.cc)
target_link_libraries(keelson-training PRIVATE keelson_storms)
target_link_options(keelson-training PRIVATE -fprofile-arcs)
keelson_program(keelson-training)

# What a node is made of: the recording of one is replayed by the same object code alone.
set(made_of base digest runtime storage raft transport kv state coordinator placement http access aws probe s3 dynamodb sqs sns
            events recovery repair node backup admin console recorder)
list(TRANSFORM made_of PREPEND keelson_)
keelson_archives(made_of ${made_of})
set(made_of_files ${made_of})
list(TRANSFORM made_of_files REPLACE "(.+)" "$<TARGET_FILE:\\1>")
set(build_id ${PROJECT_BINARY_DIR}/generated/tools/common/build_id.cc)
add_custom_command(
  OUTPUT ${build_id}
  COMMAND ${CMAKE_COMMAND} "-DFILES=$<JOIN:${made_of_files},|>" -DOUT=${build_id}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/common/build_id.cmake
  DEPENDS ${made_of} common/build_id.cmake VERBATIM)
add_library(keelson_build_id STATIC ${build_id})
keelson_options(keelson_build_id)

keelson_tool(keelson server keelson_server keelson_command_line keelson_admin keelson_console keelson_recorder keelson_net
             keelson_tls_chance keelson_aws_faults keelson_build_id boost_json)
keelson_tool(keelsonctl ctl keelson_ctl keelson_command_line keelson_admin keelson_net boost_json)
add_subdirectory(tester)
keelson_proto(keelson_load_proto load/etcd.proto)
keelson_tool(keelson-bench load keelson_load keelson_command_line keelson_aws keelson_net keelson_load_proto nghttp2 boost_json)
add_executable(keelson-check check/main.cc)
target_link_libraries(keelson-check PRIVATE keelson_checker keelson_command_line z)
keelson_program(keelson-check)

add_custom_target(keelson-package-files)  # What `tools/production --node` builds.
foreach(program keelson keelsonctl keelson-check keelson-bench)
  keelson_install_program(${program} keelson)
  add_dependencies(keelson-package-files ${program}-man)
endforeach()
keelson_install_program(keelson-sim keelson-sim)
if(KEELSON_LINUX_PROGRAMS)
  set(schema ${PROJECT_BINARY_DIR}/keelson.schema.json)
  add_custom_command(OUTPUT ${schema} COMMAND keelson-sim keys --schema > ${schema} DEPENDS keelson-sim)
  add_custom_target(keelson-schema ALL DEPENDS ${schema})
  install(FILES ${schema} DESTINATION ${CMAKE_INSTALL_DATADIR}/keelson COMPONENT keelson-sim)
  install(DIRECTORY ${PROJECT_SOURCE_DIR}/scenarios/examples DESTINATION ${CMAKE_INSTALL_DATADIR}/keelson
          COMPONENT keelson-sim PATTERN guests EXCLUDE)  # The guests build only in this tree.
endif()
