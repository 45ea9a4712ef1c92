// CHECK: an invariant of the program, on in every build. A failed CHECK is a bug, never an input.
//
// The failure handler prints the expression and the place and ends the process. A simulated run
// installs its own handler (tools/engine/workers/worker.cc), which adds the line that repeats the
// run.
//
// CHECK, TRY and SOMETIMES are short for KEELSON_CHECK and so on. A short name is left alone if the
// including project has defined it, or KEELSON_NO_SHORT_MACROS. So headers use the long names.
#pragma once

#include <string_view>

namespace keelson {

// What CHECK calls before the process ends. It must not return to the failed code.
using CheckHandler = void (*)(void* context, std::string_view expression, const char* file,
                              int line);

// Replaces the handler of the process and returns nothing; nullptr restores the default, which
// prints and aborts. For the outermost harness only.
void set_check_handler(CheckHandler handler, void* context);

[[noreturn]] void check_failed(const char* expression, const char* file, int line);

// The caller has broken a rule of the library. This fails like a CHECK, but with a sentence for
// somebody who does not know our code. The handler gets it as the expression, with line 0.
[[noreturn, gnu::cold]] void misuse(std::string_view sentence, const char* file = __builtin_FILE());

}  // namespace keelson

#define KEELSON_CHECK_AS(text, condition)                \
  do {                                                   \
    if (!(condition)) [[unlikely]]                       \
      ::keelson::check_failed(text, __FILE__, __LINE__); \
  } while (false)
#define KEELSON_CHECK(condition) KEELSON_CHECK_AS(#condition, condition)

#if !defined(CHECK) && !defined(KEELSON_NO_SHORT_MACROS)
#define CHECK(condition) KEELSON_CHECK_AS(#condition, condition)
#endif
