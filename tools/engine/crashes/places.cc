// Tested by tests/tools/simulate/watchdog_test.cc.
#include "tools/engine/crashes/places.h"

#include <cxxabi.h>
#include <dlfcn.h>
#include <elf.h>
#include <execinfo.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <link.h>
#include <sys/mman.h>
#include <ucontext.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <map>
#include <string_view>
#include <vector>

namespace keelson::simulate {

namespace {

std::string_view file_name(const char* path) {
  const std::string_view whole = path;
  return whole.substr(whole.rfind('/') + 1);
}

template <typename T>
const T* in(std::string_view file, std::uint64_t offset, std::uint64_t count = 1) {
  const bool fits = offset <= file.size() && count <= (file.size() - offset) / sizeof(T);
  return fits ? reinterpret_cast<const T*>(file.data() + offset) : nullptr;
}

// The symbol of the function that covers this place of an ELF file, or empty.
std::string symbol_in(std::string_view file, std::uint64_t place) {
  const auto* const head = in<Elf64_Ehdr>(file, 0);
  if (head == nullptr || std::memcmp(head->e_ident, ELFMAG, SELFMAG) != 0) return {};
  const auto* const sections = in<Elf64_Shdr>(file, head->e_shoff, head->e_shnum);
  for (std::size_t i = 0; sections != nullptr && i < head->e_shnum; ++i) {
    if (sections[i].sh_type != SHT_SYMTAB || sections[i].sh_link >= head->e_shnum) continue;
    const std::uint64_t count = sections[i].sh_size / sizeof(Elf64_Sym);
    const auto* const symbols = in<Elf64_Sym>(file, sections[i].sh_offset, count);
    const std::uint64_t names = sections[sections[i].sh_link].sh_offset;
    for (std::uint64_t each = 0; symbols != nullptr && each < count; ++each) {
      const Elf64_Sym& symbol = symbols[each];
      const bool covers = symbol.st_value <= place && place < symbol.st_value + symbol.st_size;
      if (ELF64_ST_TYPE(symbol.st_info) != STT_FUNC || !covers) continue;
      return in<char>(file, names + symbol.st_name) == nullptr
                 ? std::string()
                 : std::string(file.data() + names + symbol.st_name);
    }
  }
  return {};
}

// The file stays mapped, since the process is about to end.
std::string_view content_of(const std::string& path) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return {};
  const auto size = static_cast<std::size_t>(lseek(file, 0, SEEK_END));
  const void* const bytes = mmap(nullptr, size, PROT_READ, MAP_PRIVATE, file, 0);
  close(file);
  return bytes == MAP_FAILED ? "" : std::string_view(static_cast<const char*>(bytes), size);
}

// Returns the symbols of the calling stack, innermost first. Unknown ones are empty.
std::vector<std::string> symbols_of_stack() {
  constexpr int kFramesMax = 64;
  std::vector<void*> frames(kFramesMax);
  frames.resize(backtrace(frames.data(), kFramesMax));
  std::map<std::string, std::string_view> files;
  std::vector<std::string> symbols;
  for (void* const frame : frames) {
    const char* const call = static_cast<const char*>(frame) - 1;
    Dl_info found = {};
    link_map* object = nullptr;
    if (dladdr1(call, &found, reinterpret_cast<void**>(&object), RTLD_DL_LINKMAP) == 0) continue;
    if (found.dli_sname != nullptr) {
      symbols.emplace_back(found.dli_sname);
      continue;
    }
    const std::string path = *object->l_name != 0 ? object->l_name : "/proc/self/exe";
    if (!files.contains(path)) files[path] = content_of(path);
    symbols.push_back(
        symbol_in(files[path], reinterpret_cast<std::uintptr_t>(call) - object->l_addr));
  }
  return symbols;
}

// A mangled name begins with its scope, whereas a readable one may begin with a return type.
bool is_in_scope(std::string_view symbol, std::initializer_list<std::string_view> scopes) {
  symbol.remove_prefix(std::min(symbol.find_first_not_of("_ZNKRO"), symbol.size()));
  // Some compilers put an L between an anonymous namespace and the name of a function.
  constexpr std::string_view kAnonymous = "12_GLOBAL__N_1L";
  std::string name(symbol);
  if (const std::size_t at = name.find(kAnonymous); at != name.npos) {
    name.erase(at + kAnonymous.size() - 1, 1);
  }
  return std::ranges::any_of(scopes, [&](auto scope) { return name.starts_with(scope); });
}

bool is_of_library(std::string_view symbol) {
  return !symbol.starts_with("_Z") ||
         is_in_scope(symbol,
                     {"S", "9__gnu_cxx", "10__cxxabiv1", "5boost", "6__asan", "11__sanitizer"}) ||
         is_in_scope(symbol, {"12_GLOBAL__N_14trip", "12_GLOBAL__N_14pass",
                              "12_GLOBAL__N_110pass_start"}) ||
         is_in_scope(symbol,
                     {"7keelson3sim", "7keelson8simulate", "7keelson5gtest", "7keelson6Result",
                      "7keelson12check_failed", "7keelson18fail_without_value", "7keelson5Fiber",
                      "7keelson9Unwinding", "7keelson9Scheduler", "7keelson9WaitQueue",
                      "7keelson5Event", "7keelson5Queue", "7keelson9TaskGroup", "7keelson6misuse",
                      "7keelson12_GLOBAL__N_112call_handler", "7keelson13waiting_fiber",
                      "7keelson9scenarios7Nemesis", "7keelson9scenarios10RunContext",
                      "7keelson9scenarios12_GLOBAL__N_113require_valid"});
}

}  // namespace

std::string demangled(const char* name) {
  int failed = 0;
  char* const found = abi::__cxa_demangle(name, nullptr, nullptr, &failed);
  std::string text = failed == 0 && found != nullptr ? found : name;
  std::free(found);
  return text;
}

std::string place_of(std::uintptr_t address) {
  Dl_info found = {};
  if (dladdr(reinterpret_cast<void*>(address), &found) == 0) return "an unknown place";
  if (found.dli_sname == nullptr) return function_at(address);
  return fmt::format("{}+{:#x} of {}", found.dli_sname,
                     address - reinterpret_cast<std::uintptr_t>(found.dli_saddr),
                     file_name(found.dli_fname));
}

std::string function_at(std::uintptr_t address) {
  Dl_info found = {};
  if (dladdr(reinterpret_cast<void*>(address), &found) == 0) return "an unknown place";
  const std::string_view file = content_of(found.dli_fname);
  const std::uintptr_t place = address - reinterpret_cast<std::uintptr_t>(found.dli_fbase);
  std::string name = demangled(symbol_in(file, place).c_str());
  if (name.empty() && found.dli_sname != nullptr) name = demangled(found.dli_sname);
  if (name.empty()) name = fmt::format("+{:#x}", place);
  return fmt::format("{} of {}", name, file_name(found.dli_fname));
}

std::string functions_interrupted(const void* context) {
  constexpr int kFramesMax = 32;
  constexpr std::size_t kFramesShown = 4;
  void* frames[kFramesMax];
  const int count = backtrace(frames, kFramesMax);
  const std::uintptr_t place = interrupted_at(context);
  std::string text = function_at(place);
  // Before it lie the frames of this handler.
  const auto begin = std::find(frames, frames + count, reinterpret_cast<void*>(place));  // NOLINT
  const auto end = frames + count;
  for (auto frame = begin == end ? end : begin + 1; frame != end; ++frame) {
    if (frame - begin >= static_cast<std::ptrdiff_t>(kFramesShown)) break;
    const std::string caller = function_at(reinterpret_cast<std::uintptr_t>(*frame) - 1);
    if (caller.starts_with("keelson::Task") || caller.starts_with("keelson::Fiber")) break;
    text += ", called by " + caller;
  }
  return text;
}

std::string callers_of_library() {
  constexpr int kCallersShown = 3;
  std::string text;
  int shown = 0;
  for (const std::string& symbol : symbols_of_stack()) {
    // These call the user's lambdas. The name of an inlined lambda survives only in theirs.
    const bool is_wrapper = is_in_scope(symbol, {"St17_Function_handler", "7keelson4Task"});
    if (is_wrapper && shown > 0) break;
    if (!is_wrapper && is_of_library(symbol)) continue;
    if (shown > 0) text += ", called by ";
    text += demangled(symbol.substr(0, symbol.find('.')).c_str());  // Without ".cold" and the like.
    if (is_wrapper || ++shown == kCallersShown) break;
  }
  return text;
}

bool is_terminating() {
  return std::ranges::count(symbols_of_stack(), "_ZSt9terminatev") > 0;
}

std::uintptr_t interrupted_at(const void* context) {
  const auto& registers = static_cast<const ucontext_t*>(context)->uc_mcontext;
#if defined(__x86_64__)
  return static_cast<std::uintptr_t>(registers.gregs[REG_RIP]);
#elif defined(__aarch64__)
  return static_cast<std::uintptr_t>(registers.pc);
#else
  (void)registers;
  return 0;
#endif
}

}  // namespace keelson::simulate
