# One library. Each folder is compiled by itself, so a change recompiles little.
keelson_library(keelson_packaged keelson_posix keelson_sim keelson_tripwire)
foreach(folder calls debugger descriptors files network processes time tracing)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/*.cc)
  add_library(keelson_kernel_${folder} OBJECT ${sources})
  target_link_libraries(keelson_kernel_${folder} PRIVATE keelson_base)
  keelson_options(keelson_kernel_${folder})
  target_sources(keelson_packaged PRIVATE $<TARGET_OBJECTS:keelson_kernel_${folder}>)
endforeach()
# What programs find in the place of the kernel's vDSO: a shared object that lies in the library as it is.
set(vdso ${CMAKE_CURRENT_SOURCE_DIR}/vdso)
add_custom_command(
  OUTPUT vdso.o
  COMMAND ${CMAKE_CXX_COMPILER} -std=c++20 -O2 -fPIC -shared -nostdlib -fno-exceptions -fno-rtti -fno-stack-protector
          -fcf-protection=none -fno-asynchronous-unwind-tables -I${PROJECT_SOURCE_DIR} -Wl,-T,${vdso}/vdso.lds
          -Wl,--hash-style=both,--build-id=none,-soname,linux-vdso.so.1 -o vdso.so ${vdso}/vdso.cc
  COMMAND ${CMAKE_LINKER} -r -z noexecstack -b binary -o vdso.o vdso.so
  DEPENDS ${vdso}/vdso.cc ${vdso}/clock_page.h ${vdso}/vdso.lds
  WORKING_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
target_sources(keelson_packaged PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/vdso.o)
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/vdso.o PROPERTIES EXTERNAL_OBJECT TRUE GENERATED TRUE)
