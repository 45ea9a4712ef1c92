keelson_library(keelson_packaged keelson_sim keelson_tripwire ${CMAKE_DL_LIBS} PRIVATE dw elf Zydis
                PARTS calls code core debugger descriptors files files/* instruments network processes start time tracing)

# The library embeds the files that run inside simulated processes. prebuilt/README.md says why none is compiled here.
set(embedded prebuilt/java_places.so prebuilt/stop_faults prebuilt/vdso.so prebuilt/voidstar.so
             agents/node_places.js agents/python_places.py agents/python_stacks.py)
list(TRANSFORM embedded REPLACE ".*/" "" OUTPUT_VARIABLE embedded_names)
list(TRANSFORM embedded PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
file(GLOB sources_of_prebuilt CONFIGURE_DEPENDS agents/* sdk/* vdso/*)
add_custom_command(
  OUTPUT embedded.o
  COMMAND ${CMAKE_COMMAND} -P ${CMAKE_CURRENT_SOURCE_DIR}/prebuilt/check_sources.cmake
  # The linker names the symbols after the paths. LLD, which CMake prefers with Clang, must be told the machine.
  COMMAND ${CMAKE_COMMAND} -E copy ${embedded} .
  COMMAND ${CMAKE_LINKER} -m elf_x86_64 -r -z noexecstack -b binary -o embedded.o ${embedded_names}
  DEPENDS ${embedded} ${sources_of_prebuilt} prebuilt/sources.sha256
  WORKING_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
target_sources(keelson_packaged PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/embedded.o)
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/embedded.o PROPERTIES EXTERNAL_OBJECT TRUE GENERATED TRUE)
