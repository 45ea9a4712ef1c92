# What `cmake --install` puts where, and the Debian packages that CPack makes of it. docs/node/packages.md has the commands.
include(GNUInstallDirs)
include(${CMAKE_CURRENT_LIST_DIR}/runtime.cmake)
set(KEELSON_HEADERS ${CMAKE_INSTALL_INCLUDEDIR}/keelson)
set(KEELSON_PACKAGE ${CMAKE_INSTALL_LIBDIR}/cmake/keelson)

# A library of the tree is keelson::NAME to other projects, whether they build it or find it installed.
function(keelson_install_library name)
  string(REGEX REPLACE "^keelson_" "" short ${name})
  add_library(keelson::${short} ALIAS ${name})
  set_target_properties(${name} PROPERTIES EXPORT_NAME ${short})
  install(TARGETS ${name} EXPORT keelson COMPONENT development OPTIONAL INCLUDES DESTINATION ${KEELSON_HEADERS})
endfunction()

# keelson_install_program(NAME COMPONENT): with a manual page made of its --help.
function(keelson_install_program name component)
  install(TARGETS ${name} COMPONENT ${component})
  keelson_bring_runtime(${name} ${component})
  set(page ${PROJECT_BINARY_DIR}/man/${name}.1)
  add_custom_command(
    OUTPUT ${page}
    COMMAND ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:${name}> -DVERSION=${PROJECT_VERSION} -DOUT=${page}
            "-DEMULATOR=${CMAKE_CROSSCOMPILING_EMULATOR}" -P ${PROJECT_SOURCE_DIR}/tools/package/man.cmake
    DEPENDS ${name} ${PROJECT_SOURCE_DIR}/tools/package/man.cmake VERBATIM)
  add_custom_target(${name}-man ALL DEPENDS ${page})
  install(FILES ${page} DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT ${component})
endfunction()
file(STRINGS tools/package/compiled_in.txt compiled_in REGEX "^[^#]")
foreach(package keelson keelson-sim libkeelson-dev)
  string(REPLACE libkeelson-dev development component ${package})
  foreach(licence ${compiled_in})
    string(REGEX REPLACE "^.*/([^/]+)/[^/]+$" "copyright.\\1" name ${licence})
    # Only Debian's family has these files, and a build may lack the console.
    install(FILES ${licence} DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/doc/${package} RENAME ${name}
            COMPONENT ${component} OPTIONAL)
  endforeach()
  install(FILES LICENSE DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/doc/${package} RENAME copyright COMPONENT ${component})
endforeach()

# For find_package(keelson): the public headers as they are in the tree, below one folder.
install(CODE "set(SOURCE [[${PROJECT_SOURCE_DIR}]])
              set(GENERATED [[${PROJECT_BINARY_DIR}/generated]])
              set(HEADERS [[${KEELSON_HEADERS}]])" COMPONENT development)
install(SCRIPT tools/package/install_headers.cmake COMPONENT development)
install(DIRECTORY tools/gtest/tutorial DESTINATION ${CMAKE_INSTALL_DATADIR}/keelson COMPONENT development
        PATTERN build EXCLUDE)

# A test that is compiled by hand needs only two folders of headers: the root of the tree, and this one.
file(REMOVE_RECURSE ${PROJECT_BINARY_DIR}/generated/keelson)
file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/generated)
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/tools/include/keelson ${PROJECT_BINARY_DIR}/generated/keelson SYMBOLIC)

install(EXPORT keelson NAMESPACE keelson:: FILE keelson-targets.cmake DESTINATION ${KEELSON_PACKAGE}
        COMPONENT development)
install(FILES tools/package/optional_archives.cmake RENAME keelson-targets-zz-optional.cmake
        DESTINATION ${KEELSON_PACKAGE} COMPONENT development)
include(CMakePackageConfigHelpers)
write_basic_package_version_file(${PROJECT_BINARY_DIR}/keelson-config-version.cmake COMPATIBILITY AnyNewerVersion)
install(FILES tools/package/keelson-config.cmake ${PROJECT_BINARY_DIR}/keelson-config-version.cmake
              tools/compile/compilers.cmake
        DESTINATION ${KEELSON_PACKAGE} COMPONENT development)

if(PROJECT_IS_TOP_LEVEL)
  # These two have their places whatever the prefix is, so only the package has them.
  install(FILES tools/package/keelson.service DESTINATION /lib/systemd/system COMPONENT keelson EXCLUDE_FROM_ALL)
  install(FILES tools/package/keelson.toml DESTINATION /etc/keelson COMPONENT keelson EXCLUDE_FROM_ALL)

  set(CPACK_GENERATOR DEB)
  set(CPACK_PACKAGE_VENDOR Keelson)
  set(CPACK_PACKAGE_CONTACT "Keelson maintainers <maintainers@keelson.invalid>")
  set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
  if(KEELSON_HARDEN)
    # CPack moves the symbols of these programs into packages of their own, which strips the programs.
    set(CPACK_DEBIAN_KEELSON_DEBUGINFO_PACKAGE ON)
    set(CPACK_DEBIAN_KEELSON-SIM_DEBUGINFO_PACKAGE ON)
  else()
    set(CPACK_STRIP_FILES ON)
  endif()
  set(CPACK_COMPONENTS_ALL keelson keelson-sim development)
  set(CPACK_DEB_COMPONENT_INSTALL ON)
  set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
  set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
  set(CPACK_DEBIAN_KEELSON_PACKAGE_NAME keelson)
  set(CPACK_DEBIAN_KEELSON_PACKAGE_SECTION net)
  set(CPACK_DEBIAN_KEELSON_PACKAGE_DEPENDS passwd)
  set(CPACK_DEBIAN_KEELSON_PACKAGE_CONTROL_EXTRA
      "${PROJECT_SOURCE_DIR}/tools/package/postinst;${PROJECT_SOURCE_DIR}/tools/package/prerm;${PROJECT_SOURCE_DIR}/tools/package/conffiles")
  set(CPACK_COMPONENT_KEELSON_DESCRIPTION "Raft storage node with S3, DynamoDB and SQS listeners")
  set(CPACK_DEBIAN_KEELSON-SIM_PACKAGE_NAME keelson-sim)
  set(CPACK_DEBIAN_KEELSON-SIM_PACKAGE_SECTION devel)
  set(CPACK_COMPONENT_KEELSON-SIM_DESCRIPTION "Keelson's seeded storms over whole simulated clusters")
  set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_NAME libkeelson-dev)
  set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SECTION libdevel)
  set(CPACK_COMPONENT_DEVELOPMENT_DESCRIPTION "Keelson's C++ library for deterministic simulation tests")
  # Static libraries do not record what they need. They work only with the Boost that they were compiled with.
  set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SHLIBDEPS OFF)
  file(REAL_PATH ${KEELSON_LIBRARY_boost_context} boost)
  string(REGEX REPLACE "^.*[.]so[.]([0-9]+[.][0-9]+).*" "\\1" boost ${boost})
  string(JOIN ", " CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS libboost-context${boost}-dev libboost-json${boost}-dev
         libarchive-dev libdw-dev libfmt-dev libgtest-dev libnghttp2-dev libprotobuf-dev libpugixml-dev librapidcheck-dev
         libsqlite3-dev libssl-dev libtomlplusplus-dev liburing-dev libxxhash-dev libyaml-dev libzydis-dev
         prometheus-cpp-dev zlib1g-dev)
  include(CPack)
endif()
