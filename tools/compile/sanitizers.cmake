# The sanitizers of the presets asan, fuzz and tsan.

set(KEELSON_SANITIZERS "")
if(KEELSON_SANITIZE STREQUAL thread)
  set(KEELSON_SANITIZERS thread)
elseif(KEELSON_SANITIZE OR KEELSON_FUZZ)
  set(KEELSON_SANITIZERS address,undefined)
endif()
if(KEELSON_SANITIZERS)
  add_compile_options(-fsanitize=${KEELSON_SANITIZERS} -fno-sanitize-recover=all -fno-omit-frame-pointer)
  add_compile_definitions(_GLIBCXX_ASSERTIONS)
  add_link_options(-fsanitize=${KEELSON_SANITIZERS})
endif()

# keelson_guide_fuzzers(NAME): lets libFuzzer see the branches of a target, unless it only simulates the node's world.
function(keelson_guide_fuzzers name)
  cmake_path(RELATIVE_PATH CMAKE_CURRENT_SOURCE_DIR BASE_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_VARIABLE folder)
  if(KEELSON_FUZZ AND NOT folder MATCHES "^(sim$|scenarios/node|core/runtime)")
    target_compile_options(${name} PRIVATE -fsanitize=fuzzer-no-link -fno-sanitize-coverage=stack-depth,indirect-calls)
  endif()
endfunction()
