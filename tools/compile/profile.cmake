# Profile-guided optimisation. tools/production runs both passes in one build folder, because GCC keeps each object's
# counts beside it, and names its local functions by the paths of their files.
#
#   count  The libraries of the node and its storms count their branches, and keelson-training runs fixed seeds.
#   use    The same libraries are compiled for those counts.
#
# Only branches are counted. GCC's profiles of values contain addresses, which differ from run to run.

if(KEELSON_PROFILE STREQUAL count)
  # The counters are placed before these passes, and the program runs only once.
  set(options -fprofile-arcs -g0 -fno-tree-pre -fno-code-hoisting -fno-tree-vectorize -fno-gcse -fno-schedule-insns2)
elseif(KEELSON_PROFILE STREQUAL use)
  # Storms have no TLS and few large bodies, so code that they seldom or never run must not be optimised for size.
  # A killed fiber can leave a function by none of its exits, so the counts need not add up.
  set(options -fbranch-probabilities --profile-partial-training --param=hot-bb-count-fraction=1000000
              -fprofile-correction -Wno-missing-profile -Wno-error=coverage-mismatch)
  # ccache makes paths relative, and must do so in both passes. But it stands aside if it finds no file with a profile,
  # or an option -fprofile-... that it does not know. Hence this file, and the option with two dashes above.
  file(CONFIGURE OUTPUT default.profdata CONTENT "")
elseif(KEELSON_PROFILE)
  message(FATAL_ERROR "KEELSON_PROFILE is '${KEELSON_PROFILE}', and must be count, use or OFF")
else()
  return()
endif()
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  message(FATAL_ERROR "A profile needs GCC. With another compiler, run tools/production --no-profile")
endif()
keelson_level(profiled OPTIONS ${optimized_options} ${options})
set(KEELSON_PROFILED_FOLDERS "^(core/.*|admin|sim|scenarios/base(/checker|/faults)?|scenarios/node/.*)$")
