# A unit is a set of .cc files that are compiled as one. They share the cost of their headers and templates, which is
# several seconds. units.cmake lists the units that span several folders.

# These builds choose flags by folder, or need several times the memory for each line. So their units stay small.
set(KEELSON_LARGE_UNITS ${KEELSON_UNITY})
if(KEELSON_HARDEN OR KEELSON_PROFILE OR KEELSON_COVERAGE OR KEELSON_SANITIZERS OR NOT build_type STREQUAL RELEASE)
  set(KEELSON_LARGE_UNITS OFF)
endif()

# keelson_unit(NAME LIBRARY...): compiles these libraries as one unit, into one archive. Each stays a target to link.
function(keelson_unit name)
  if(KEELSON_LARGE_UNITS)
    foreach(library ${ARGN})
      set_property(GLOBAL PROPERTY KEELSON_ARCHIVE_keelson_${library} keelson_${name}_unit)
    endforeach()
  endif()
endfunction()

# keelson_archives(RESULT LIBRARY...): the targets that hold the object code of these libraries.
function(keelson_archives result)
  set(archives)
  foreach(library ${ARGN})
    get_property(archive GLOBAL PROPERTY KEELSON_ARCHIVE_${library})
    if(NOT archive)
      set(archive ${library})
    endif()
    list(APPEND archives ${archive})
  endforeach()
  list(REMOVE_DUPLICATES archives)
  set(${result} ${archives} PARENT_SCOPE)
endfunction()

function(keelson_use_unity name)
  set(files_max 32)
  if(KEELSON_LARGE_UNITS)
    set(files_max 0)
  endif()
  set_target_properties(${name} PROPERTIES UNITY_BUILD ${KEELSON_UNITY} UNITY_BUILD_BATCH_SIZE ${files_max})
  set_property(GLOBAL APPEND PROPERTY KEELSON_UNITY_TARGETS ${name})
endfunction()

# keelson_alone(FILE...): files of the calling folder that need an object file of their own.
function(keelson_alone)
  foreach(file ${ARGN})
    cmake_path(ABSOLUTE_PATH file)
    set_property(GLOBAL APPEND PROPERTY KEELSON_ALWAYS_ALONE ${file})
  endforeach()
endfunction()

# Takes the single files out of their units, and lets every target wait for the check of private names. That check counts
# the files of KEELSON_ALONE into their units, so it finds a clash before they return there.
function(keelson_finish_units)
  get_property(targets GLOBAL PROPERTY KEELSON_UNITY_TARGETS)
  get_property(always_alone GLOBAL PROPERTY KEELSON_ALWAYS_ALONE)
  list(TRANSFORM KEELSON_ALONE PREPEND ${PROJECT_SOURCE_DIR}/ OUTPUT_VARIABLE edited)
  set_source_files_properties(${always_alone} ${edited} TARGET_DIRECTORY ${targets}
                              PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  if(NOT KEELSON_TESTS)
    return()  # Users who only build Keelson need no Python.
  endif()

  set(units)
  foreach(target ${targets})
    get_target_property(sources ${target} SOURCES)
    get_target_property(folder ${target} SOURCE_DIR)
    list(FILTER sources INCLUDE REGEX "\\.cc$")
    list(TRANSFORM sources PREPEND ${folder}/ REGEX "^[^/]")
    list(REMOVE_ITEM sources ${always_alone})
    list(LENGTH sources count)
    if(count GREATER 1)
      string(APPEND units "${sources}\n")
    endif()
  endforeach()
  file(CONFIGURE OUTPUT units.txt CONTENT "${units}" @ONLY)
  set(script ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/private_names.py)
  add_custom_command(OUTPUT private_names.checked COMMAND ${KEELSON_PYTHON} -B ${script} units.txt private_names.checked
                     DEPENDS ${script} ${PROJECT_BINARY_DIR}/units.txt DEPFILE private_names.checked.d
                     COMMENT "Checking private names" VERBATIM)
  add_custom_target(keelson-private-names DEPENDS private_names.checked)
  foreach(target ${targets})
    add_dependencies(${target} keelson-private-names)
  endforeach()
endfunction()
