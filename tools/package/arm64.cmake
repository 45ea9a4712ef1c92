# The toolchain of the preset arm64: the cross compiler and the libraries that `tools/setup --arm64` installs.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
cmake_path(SET folder NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../../build-arm64)
set(CMAKE_CXX_COMPILER ${folder}/compiler/bin/aarch64-conda-linux-gnu-g++)
set(CMAKE_SYSROOT ${folder}/sysroot)
if(NOT EXISTS ${CMAKE_CXX_COMPILER} OR NOT EXISTS ${CMAKE_SYSROOT}/DEBIAN/wanted)
  message(FATAL_ERROR "The compiler or the libraries for arm64 are missing: run tools/setup --arm64")
endif()

# This compiler does not know Debian's folders for each architecture.
set(CMAKE_LIBRARY_ARCHITECTURE aarch64-linux-gnu)
set(libraries ${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu)
set(CMAKE_CXX_FLAGS_INIT "-idirafter =/usr/include/aarch64-linux-gnu \"-B${libraries}\"")
set(CMAKE_EXE_LINKER_FLAGS_INIT "\"-Wl,-rpath-link,${libraries}:${CMAKE_SYSROOT}/lib/aarch64-linux-gnu\"")

set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
foreach(kind LIBRARY INCLUDE PACKAGE)
  set(CMAKE_FIND_ROOT_PATH_MODE_${kind} ONLY)
endforeach()
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64-static -L ${CMAKE_SYSROOT})

set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE arm64)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS ${CMAKE_SYSROOT}/lib/aarch64-linux-gnu
                                                ${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu)
