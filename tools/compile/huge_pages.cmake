# Sets huge_pages to the environment variables with which the compiler has fewer page faults.
set(huge_pages GLIBC_TUNABLES=glibc.malloc.hugetlb=1)
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU OR CMAKE_CROSSCOMPILING OR DEFINED ENV{LD_PRELOAD})
  return()
endif()

block(PROPAGATE huge_pages)
  set(source ${CMAKE_CURRENT_LIST_DIR}/huge_pages.cc)
  set(library ${PROJECT_BINARY_DIR}/huge_pages.so)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -O1 -shared -fPIC -Wl,--as-needed ${source} -o ${library} ERROR_QUIET)
  # The build does without the library if the compiler cannot load it, for example from a path with a blank.
  execute_process(COMMAND ${CMAKE_COMMAND} -E env LD_PRELOAD=${library} ${CMAKE_CXX_COMPILER} -fsyntax-only ${source}
                  RESULT_VARIABLE status ERROR_VARIABLE errors)
  if(status EQUAL 0 AND errors STREQUAL "")
    list(APPEND huge_pages LD_PRELOAD=${library})
  endif()
endblock()
