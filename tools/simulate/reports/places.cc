// Tested by tests/tools/simulate/watchdog_test.cc.
#include "tools/simulate/reports/places.h"

#include <cxxabi.h>
#include <dlfcn.h>
#include <elf.h>
#include <fmt/format.h>
#include <ucontext.h>

#include <cstdlib>
#include <cstring>
#include <fstream>
#include <iterator>
#include <string_view>

namespace keelson::simulate {

namespace {

std::string_view file_name(const char* path) {
  const std::string_view whole = path;
  return whole.substr(whole.rfind('/') + 1);
}

std::string readable(const char* name) {
  int failed = 0;
  char* const found = abi::__cxa_demangle(name, nullptr, nullptr, &failed);
  std::string text = failed == 0 && found != nullptr ? found : name;
  std::free(found);
  return text;
}

template <typename T>
const T* in(const std::string& file, std::uint64_t offset, std::uint64_t count = 1) {
  const bool fits = offset <= file.size() && count <= (file.size() - offset) / sizeof(T);
  return fits ? reinterpret_cast<const T*>(file.data() + offset) : nullptr;
}

// The function that covers this place of an ELF file, or empty.
std::string name_in(const std::string& file, std::uint64_t place) {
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
                 : readable(file.c_str() + names + symbol.st_name);
    }
  }
  return {};
}

}  // namespace

std::string place_of(std::uintptr_t address) {
  Dl_info found = {};
  if (dladdr(reinterpret_cast<void*>(address), &found) == 0) return "an unknown place";
  const bool has_name = found.dli_sname != nullptr;
  const void* const begin = has_name ? found.dli_saddr : found.dli_fbase;
  return fmt::format("{}+{:#x} of {}", has_name ? found.dli_sname : "",
                     address - reinterpret_cast<std::uintptr_t>(begin), file_name(found.dli_fname));
}

std::string function_at(std::uintptr_t address) {
  Dl_info found = {};
  if (dladdr(reinterpret_cast<void*>(address), &found) == 0) return "an unknown place";
  std::ifstream in(found.dli_fname, std::ios::binary);
  const std::string file{std::istreambuf_iterator<char>(in), {}};
  const std::uintptr_t place = address - reinterpret_cast<std::uintptr_t>(found.dli_fbase);
  std::string name = name_in(file, place);
  if (name.empty() && found.dli_sname != nullptr) name = readable(found.dli_sname);
  if (name.empty()) return place_of(address);
  return fmt::format("{} of {}", name, file_name(found.dli_fname));
}

std::string function_in(const std::string& path, std::uint64_t offset) {
  std::ifstream stream(path, std::ios::binary);
  const std::string file{std::istreambuf_iterator<char>(stream), {}};
  const auto* const head = in<Elf64_Ehdr>(file, 0);
  if (head == nullptr) return {};
  const auto* const segments = in<Elf64_Phdr>(file, head->e_phoff, head->e_phnum);
  for (std::size_t i = 0; segments != nullptr && i < head->e_phnum; ++i) {
    const Elf64_Phdr& segment = segments[i];
    if (segment.p_type == PT_LOAD && offset - segment.p_offset < segment.p_filesz) {
      return name_in(file, offset - segment.p_offset + segment.p_vaddr);
    }
  }
  return {};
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
