# The programs bring the compiler's libstdc++ along, because Debian's is too old for them. It stays a shared library:
# Debian's C++ libraries load one too, and a process must not have two.

# keelson_bring_runtime(PROGRAM COMPONENT): the library is in lib/COMPONENT, in the build folder as in the package.
function(keelson_bring_runtime program component)
  if(NOT PROJECT_IS_TOP_LEVEL)
    return()  # A parent project ships what it likes.
  endif()
  set(folder lib/${component})
  set(copy ${PROJECT_BINARY_DIR}/${folder}/libstdc++.so.6)
  if(NOT TARGET ${component}-runtime)
    execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=libstdc++.so.6 OUTPUT_VARIABLE library
                    OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
    file(REAL_PATH ${library} library)
    add_custom_command(
      OUTPUT ${copy}
      COMMAND ${CMAKE_COMMAND} -E make_directory ${PROJECT_BINARY_DIR}/${folder}
      COMMAND ${CMAKE_STRIP} --strip-unneeded ${library} -o ${copy}
      COMMAND ${CMAKE_COMMAND} -DLIBRARY=${copy} -P ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/remove_rpath.cmake
      DEPENDS ${library} VERBATIM)
    add_custom_target(${component}-runtime DEPENDS ${copy})
    install(FILES ${copy} DESTINATION ${folder} COMPONENT ${component})
  endif()
  add_dependencies(${program} ${component}-runtime)
  # The loader knows $ORIGIN only where /proc is mounted.
  set_target_properties(${program} PROPERTIES INSTALL_RPATH "$ORIGIN/../${folder};/usr/${folder}"
                                              BUILD_WITH_INSTALL_RPATH ON)
endfunction()
