# The oldest version of each library that has no CMake package on all systems. One compilation checks them all.

# keelson_need(TEXT HEADER CONDITION): the condition is a constant expression of C++. A missing header is reported
# elsewhere, by the part that needs it.
set(needs "")
function(keelson_need text header condition)
  string(APPEND needs "#if __has_include(<${header}>)\n#include <${header}>\n"
                      "static_assert(${condition}, \"Keelson needs ${text} or later\");\n#endif\n")
  set(needs "${needs}" PARENT_SCOPE)
endfunction()

keelson_need("xxHash 0.8.0" xxhash.h "XXH_VERSION_NUMBER >= 800")  # Before it, XXH3 gave other values.
if(PROJECT_IS_TOP_LEVEL OR KEELSON_TESTS)
  keelson_need("Boost 1.81" boost/version.hpp "BOOST_VERSION >= 108100")  # unordered_flat_map
  keelson_need("SQLite 3.32" sqlite3.h "SQLITE_VERSION_NUMBER >= 3032000")  # SQLITE_FCNTL_RESERVE_BYTES
  keelson_need("zlib 1.2.9" zlib.h "ZLIB_VERNUM >= 0x1290")  # crc32_z
  keelson_need("liburing 2.2" liburing.h "sizeof(&io_uring_sqe_set_data64) > 0")  # It has no version macro yet.
  keelson_need("nghttp2 1.12" nghttp2/nghttp2ver.h "NGHTTP2_VERSION_NUM >= 0x010c00")  # set_local_window_size
  keelson_need("toml++ 3.0" toml++/impl/version.h "TOML_LIB_MAJOR >= 3")
  keelson_need("CLI11 2.1" CLI/Version.hpp "CLI11_VERSION_MAJOR * 100 + CLI11_VERSION_MINOR >= 201")
  keelson_need("pugixml 1.10" pugixml.hpp "PUGIXML_VERSION >= 1100")
  keelson_need("gperftools 2.7" gperftools/tcmalloc.h "TC_VERSION_MAJOR * 100 + TC_VERSION_MINOR >= 207")
  if(KEELSON_LINUX_PROGRAMS)
    keelson_need("elfutils 0.171" elfutils/version.h "_ELFUTILS_VERSION >= 171")  # dwarf_get_units
    keelson_need("libarchive 3.3.3" archive.h "ARCHIVE_VERSION_NUMBER >= 3003003")  # zstd
    keelson_need("Zydis 4.0" Zydis/Zydis.h "ZYDIS_VERSION_MAJOR(ZYDIS_VERSION) >= 4")  # ZydisDecoderDecodeFull
  endif()
endif()
# libyaml (0.1), prometheus-cpp (1.0) and rapidcheck (which has no releases) do not tell their versions.

string(MD5 needs_digest "${needs}")
if(NOT needs_digest STREQUAL "${KEELSON_MET_NEEDS}")
  block()
    set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
    try_compile(are_met SOURCE_FROM_VAR oldest_versions.cc needs NO_CACHE COMPILE_DEFINITIONS -w OUTPUT_VARIABLE output)
    if(NOT are_met)
      message(FATAL_ERROR "A library is too old:\n${output}")
    endif()
  endblock()
  set(KEELSON_MET_NEEDS ${needs_digest} CACHE INTERNAL "The checks of versions that have passed")
endif()
