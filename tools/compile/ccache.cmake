# Compiles through ccache if it is installed, unless the user or a parent project has chosen a launcher.
find_program(CCACHE ccache)
if(NOT CCACHE OR DEFINED CMAKE_CXX_COMPILER_LAUNCHER)
  return()
endif()

# The tunable of glibc gives the compiler huge pages, and so fewer page faults.
set(settings CCACHE_NOHASHDIR=1 CCACHE_IGNOREOPTIONS=--param=ggc-* CCACHE_SLOPPINESS=pch_defines,time_macros
             CCACHE_PCH_EXTSUM=1 GLIBC_TUNABLES=glibc.malloc.hugetlb=1)

# The compiler's command may be a script, of which ccache can tell neither the kind nor the version.
list(APPEND settings "CCACHE_COMPILERCHECK=%compiler% --version")
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  list(APPEND settings CCACHE_COMPILERTYPE=gcc)
endif()

# Paths below a folder that has both sources and build are made relative, so that checkouts share one cache.
set(base ${PROJECT_SOURCE_DIR})
cmake_path(IS_PREFIX base ${PROJECT_BINARY_DIR} has_both)
while(NOT has_both)
  cmake_path(GET base PARENT_PATH base)
  cmake_path(IS_PREFIX base ${PROJECT_BINARY_DIR} has_both)
endwhile()
# The system's headers must keep their paths. Only Ninja compiles in one folder, so that one mapping removes the "../"
# from the file names that a failed CHECK reports.
if(NOT base MATCHES "^/(usr)?$" AND CMAKE_GENERATOR MATCHES Ninja)
  list(PREPEND settings CCACHE_BASEDIR=${base})
  cmake_path(RELATIVE_PATH PROJECT_SOURCE_DIR BASE_DIRECTORY ${CMAKE_BINARY_DIR} OUTPUT_VARIABLE relative)
  add_compile_options(-ffile-prefix-map=${relative}/=)
endif()
set(CMAKE_CXX_COMPILER_LAUNCHER env ${settings} ${CCACHE})
