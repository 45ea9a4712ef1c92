# The functions by which a folder declares its libraries and programs.

# keelson_library(NAME DEPENDENCY... [PRIVATE DEPENDENCY...] [PARTS FOLDER...] [SOURCES FILE... | EXCEPT FILE...]
#                 [GENERATED FILE]): a library of the .cc files in the calling folder, and in the subfolders that are
# its parts. SOURCES names the calling folder's files, where it has several libraries.
function(keelson_library name)
  cmake_parse_arguments(PARSE_ARGV 1 its "" GENERATED "PRIVATE;PARTS;SOURCES;EXCEPT")
  list(TRANSFORM its_PARTS APPEND /*.cc)
  if(NOT its_SOURCES)
    set(its_SOURCES *.cc)
  endif()
  file(GLOB sources CONFIGURE_DEPENDS ${its_SOURCES} ${its_PARTS})
  list(TRANSFORM its_EXCEPT PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  list(REMOVE_ITEM sources ${its_EXCEPT} "")
  keelson_sort_by_name(sources)

  keelson_archives(archive ${name})
  if(NOT TARGET ${archive})
    add_library(${archive} STATIC)
    keelson_options(${archive})
    keelson_install_library(${archive})
  endif()
  if(NOT archive STREQUAL name)
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE ${archive})
    keelson_install_library(${name})
  endif()
  target_sources(${archive} PRIVATE ${sources} ${its_GENERATED})
  keelson_archives(public ${its_UNPARSED_ARGUMENTS})
  keelson_archives(private ${its_PRIVATE})
  list(REMOVE_ITEM public ${archive})
  list(REMOVE_ITEM private ${archive})
  target_link_libraries(${archive} PUBLIC ${public} PRIVATE ${private})

  if(its_GENERATED)
    # A command serves only the targets of its own folder, and the archive may belong to another.
    add_custom_target(${name}-generated DEPENDS ${its_GENERATED})
    add_dependencies(${archive} ${name}-generated)
    keelson_alone(${its_GENERATED})
    set_source_files_properties(${its_GENERATED} TARGET_DIRECTORY ${archive} PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
  endif()
endfunction()

# Sorts a list of paths by their last part, so that a file keeps its neighbours in a unity file when it moves.
function(keelson_sort_by_name paths)
  list(TRANSFORM ${paths} REPLACE "^.*/([^/]*)$" "\\1|\\0" OUTPUT_VARIABLE keyed)
  list(SORT keyed)
  list(TRANSFORM keyed REPLACE "^[^|]*\\|(.*)$" "\\1" OUTPUT_VARIABLE sorted)
  set(${paths} ${sorted} PARENT_SCOPE)
endfunction()

# keelson_options(NAME [LEVEL]): what every target of ours is compiled with. Generated code is not ours.
function(keelson_options name)
  target_include_directories(${name} PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>
                                            $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/generated>
                                            $<INSTALL_INTERFACE:${KEELSON_HEADERS}>)
  target_compile_features(${name} PUBLIC cxx_std_23)  # CMake raises the standard of a user's project by itself.
  target_compile_options(${name} PRIVATE -Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor
                         $<$<BOOL:${KEELSON_WERROR}>:-Werror>)
  keelson_use_level(${name} ${ARGN})
  keelson_guide_fuzzers(${name})
  keelson_use_unity(${name})
endfunction()

# A program that ships or is measured: it allocates by tcmalloc, which costs a put a fifth less of the
# processor than glibc. Not with sanitizers, which bring their own.
function(keelson_program name)
  keelson_options(${name} ${ARGN})
  if(NOT KEELSON_SANITIZERS)
    target_link_libraries(${name} PRIVATE ${TCMALLOC})
  endif()
endfunction()

# keelson_proto(NAME FILE): protobuf-lite code for a schema, as a library of its own.
function(keelson_proto name file)
  file(RELATIVE_PATH relative ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/${file})
  string(REGEX REPLACE "\\.proto$" ".pb" stem ${PROJECT_BINARY_DIR}/generated/${relative})
  add_custom_command(
    OUTPUT ${stem}.cc ${stem}.h
    COMMAND ${CMAKE_COMMAND} -E make_directory ${PROJECT_BINARY_DIR}/generated
    COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR}
            --cpp_out=lite:${PROJECT_BINARY_DIR}/generated ${PROJECT_SOURCE_DIR}/${relative}
    DEPENDS ${PROJECT_SOURCE_DIR}/${relative})
  add_library(${name} STATIC ${stem}.cc ${stem}.h)
  target_include_directories(${name} SYSTEM PUBLIC $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/generated>)
  target_link_libraries(${name} PUBLIC protobuf::libprotobuf-lite)
  if(KEELSON_USUAL_LEVEL STREQUAL quick)
    target_compile_options(${name} PRIVATE -O0)  # No node runs this code.
  endif()
  keelson_install_library(${name})
endfunction()
