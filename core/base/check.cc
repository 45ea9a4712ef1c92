#include "core/base/check.h"

#include <cstdio>
#include <cstdlib>

namespace keelson {

namespace {

// The one mutable global outside fiber.cc: CHECK takes no argument to carry it in, and it is set
// by the outermost harness before any node exists.
struct {
  CheckHandler handler = nullptr;
  void* context = nullptr;
} installed;

void call_handler(std::string_view text, const char* file, int line) {
  const CheckHandler handler = installed.handler;
  installed.handler = nullptr;  // A CHECK inside the handler must not come back here.
  if (handler != nullptr) handler(installed.context, text, file, line);
}

}  // namespace

void set_check_handler(CheckHandler handler, void* context) { installed = {handler, context}; }

void check_failed(const char* expression, const char* file, int line) {
  call_handler(expression, file, line);
  std::fprintf(stderr, "%s:%d: CHECK failed: %s\n", file, line, expression);
  std::fflush(stderr);
  std::abort();
}

void misuse(std::string_view sentence, const char* file) {
  call_handler(sentence, file, 0);
  std::fprintf(stderr, "keelson: %.*s\n", static_cast<int>(sentence.size()), sentence.data());
  std::fflush(stderr);
  std::abort();
}

}  // namespace keelson
