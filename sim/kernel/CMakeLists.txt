# One library. Each folder is compiled by itself, so a change recompiles little.
keelson_library(keelson_packaged keelson_sim keelson_tripwire ${CMAKE_DL_LIBS})
target_link_libraries(keelson_packaged PRIVATE dw elf Zydis)
file(GLOB start_sources CONFIGURE_DEPENDS start/*.cc)
target_sources(keelson_packaged PRIVATE ${start_sources})
foreach(folder calls code core debugger descriptors files instruments network processes time tracing)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*.cc)
  keelson_sort_by_name(sources)
  add_library(keelson_kernel_${folder} OBJECT ${sources})
  target_link_libraries(keelson_kernel_${folder} PRIVATE keelson_base)
  keelson_options(keelson_kernel_${folder})
  target_sources(keelson_packaged PRIVATE $<TARGET_OBJECTS:keelson_kernel_${folder}>)
endforeach()
# This makes an object file of any files. LLD, which CMake prefers with Clang, must be told the machine.
set(embed ${CMAKE_LINKER} -m elf_x86_64 -r -z noexecstack -b binary)
# What programs find in the place of the kernel's vDSO: a shared object that lies in the library as it is.
set(vdso ${CMAKE_CURRENT_SOURCE_DIR}/vdso)
add_custom_command(
  OUTPUT vdso.o
  COMMAND ${CMAKE_CXX_COMPILER} -s -shared -nostdlib -Wl,-T,${vdso}/vdso.lds
          -Wl,--hash-style=both,--build-id=none,-soname,linux-vdso.so.1 -o vdso.so ${vdso}/vdso.S
  COMMAND ${embed} -o vdso.o vdso.so
  DEPENDS ${vdso}/vdso.S ${vdso}/vdso.lds
  WORKING_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
target_sources(keelson_packaged PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/vdso.o)
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/vdso.o PROPERTIES EXTERNAL_OBJECT TRUE GENERATED TRUE)
# The library and the program of channel.h, embedded in the same way.
set(sdk ${CMAKE_CURRENT_SOURCE_DIR}/sdk)
set(without_libc ${CMAKE_CXX_COMPILER} -std=c++20 -O2 -s -nostdlib -ffreestanding -fno-exceptions -fno-rtti
                 -fno-stack-protector -fvisibility=hidden -I${PROJECT_SOURCE_DIR} -Wl,--build-id=none,-z,noexecstack)
add_custom_command(
  OUTPUT sdk_files.o
  COMMAND ${without_libc} -fPIC -shared -Wl,--hash-style=both,--no-undefined,-soname,libvoidstar.so -o voidstar.so
          ${sdk}/voidstar.cc
  COMMAND ${without_libc} -static -o stop_faults ${sdk}/stop_faults.cc
  COMMAND ${embed} -o sdk_files.o voidstar.so stop_faults
  DEPENDS ${sdk}/voidstar.cc ${sdk}/stop_faults.cc ${sdk}/channel_call.h
  WORKING_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
target_sources(keelson_packaged PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/sdk_files.o)
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/sdk_files.o PROPERTIES EXTERNAL_OBJECT TRUE GENERATED TRUE)
# The agents for Python, Java and Node, too.
set(agents ${CMAKE_CURRENT_SOURCE_DIR}/agents)
set(scripts node_places.js python_places.py python_stacks.py)
list(TRANSFORM scripts PREPEND ${agents}/ OUTPUT_VARIABLE script_paths)
add_custom_command(
  OUTPUT agents.o
  COMMAND ${without_libc} -fPIC -shared -Wl,--hash-style=both,--no-undefined -o java_places.so ${agents}/java_places.cc
  COMMAND ${CMAKE_COMMAND} -E copy ${script_paths} .
  COMMAND ${embed} -o agents.o java_places.so ${scripts}
  DEPENDS ${agents}/java_places.cc ${script_paths}
  WORKING_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
target_sources(keelson_packaged PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/agents.o)
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/agents.o PROPERTIES EXTERNAL_OBJECT TRUE GENERATED TRUE)
