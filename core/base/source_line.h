// SourceLine: a line of the source.
#pragma once

namespace keelson {

struct SourceLine {
  const char* file = "";
  int line = 0;

  // As a default argument, it names the line of the call.
  static SourceLine here(const char* file = __builtin_FILE(), int line = __builtin_LINE()) {
    return {file, line};
  }
};

}  // namespace keelson
