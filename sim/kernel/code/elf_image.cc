// Tested by tests/tools/test_places.py.
#include "sim/kernel/code/elf_image.h"

#include <elfutils/libdw.h>
#include <gelf.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>

#include "core/base/check.h"
#include "core/runtime/fiber.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

ElfImage::ElfImage(int descriptor) : descriptor_(descriptor) {
  CHECK(elf_version(EV_CURRENT) != EV_NONE);
  elf_ = elf_begin(descriptor, ELF_C_READ_MMAP_PRIVATE, nullptr);
  GElf_Phdr segment = {};
  for (int i = 0; gelf_getphdr(elf_, i, &segment) != nullptr; ++i) {
    if (segment.p_type != PT_LOAD) continue;
    if ((segment.p_flags & PF_W) != 0) {
      writable_.push_back({segment.p_vaddr, segment.p_vaddr + segment.p_memsz});
    } else if ((segment.p_flags & PF_X) != 0 && segment.p_filesz > code_.bytes.size()) {
      code_ = {segment.p_vaddr, segment.p_offset, bytes_at(segment.p_offset, segment.p_filesz)};
    }
  }
}

ElfImage::~ElfImage() {
  elf_end(elf_);
  close(descriptor_);
}

std::string_view ElfImage::bytes_at(std::uint64_t offset, std::uint64_t size) const {
  std::size_t length = 0;
  const char* const all = elf_rawfile(elf_, &length);
  if (all == nullptr || offset > length) return {};
  return std::string_view(all, length).substr(offset, size);
}

std::optional<ElfImage::Part> ElfImage::section(std::string_view name) const {
  std::size_t names = 0;
  if (elf_getshdrstrndx(elf_, &names) != 0) return std::nullopt;
  for (Elf_Scn* each = nullptr; (each = elf_nextscn(elf_, each)) != nullptr;) {
    GElf_Shdr head = {};
    if (gelf_getshdr(each, &head) == nullptr || head.sh_type == SHT_NOBITS) continue;
    const char* const its_name = elf_strptr(elf_, names, head.sh_name);
    if (its_name == nullptr || name != its_name) continue;
    return Part{head.sh_addr, head.sh_offset, bytes_at(head.sh_offset, head.sh_size)};
  }
  return std::nullopt;
}

bool ElfImage::is_writable(std::uint64_t address) const {
  return std::ranges::any_of(
      writable_, [&](const auto& range) { return range.begin <= address && address < range.end; });
}

std::vector<CodeFunction> ElfImage::function_symbols() const {
  std::vector<CodeFunction> functions;
  for (Elf_Scn* each = nullptr; (each = elf_nextscn(elf_, each)) != nullptr;) {
    GElf_Shdr head = {};
    if (gelf_getshdr(each, &head) == nullptr) continue;
    if (head.sh_type != SHT_SYMTAB && head.sh_type != SHT_DYNSYM) continue;
    Elf_Data* const data = elf_getdata(each, nullptr);
    GElf_Sym symbol = {};
    for (int i = 0; gelf_getsym(data, i, &symbol) != nullptr; ++i) {
      if (GELF_ST_TYPE(symbol.st_info) != STT_FUNC || symbol.st_shndx == SHN_UNDEF) continue;
      const char* const name = elf_strptr(elf_, head.sh_link, symbol.st_name);
      if (name == nullptr) continue;
      functions.push_back({symbol.st_value, symbol.st_value + symbol.st_size, name});
    }
  }
  return functions;
}

// Compilers for x86-64 begin each entry with a relative address and a size, of four bytes each.
std::vector<CodeFunction> ElfImage::functions_with_unwind_tables() const {
  const std::optional<Part> tables = section(".eh_frame");
  const std::optional<Part> text = section(".text");
  if (!tables || !text) return {};
  Elf_Data data = {};
  data.d_buf = const_cast<char*>(tables->bytes.data());
  data.d_size = tables->bytes.size();
  const auto* const ident = reinterpret_cast<const unsigned char*>(elf_getident(elf_, nullptr));
  CHECK(ident != nullptr);
  std::vector<CodeFunction> functions;
  Dwarf_CFI_Entry entry = {};
  for (Dwarf_Off at = 0; dwarf_next_cfi(ident, &data, true, at, &at, &entry) == 0;) {
    std::int32_t fields[2] = {};
    if (dwarf_cfi_cie_p(&entry) || entry.fde.start + sizeof fields > entry.fde.end) continue;
    std::memcpy(fields, entry.fde.start, sizeof fields);
    const auto position = reinterpret_cast<const char*>(entry.fde.start) - tables->bytes.data();
    const std::uint64_t begin = tables->address + position + fields[0];
    if (begin - text->address < text->bytes.size()) functions.push_back({begin, begin + fields[1]});
  }
  return functions;
}

void on_large_stack(const std::function<void()>& work) {
  static StackPool large_stacks(std::size_t{8} << 20);
  const sim::TripwireLifted lifted;  // libdw looks for the other parts of split debug information.
  Fiber fiber(large_stacks, "libdw", [&work] { work(); });
  fiber.resume();
  CHECK(fiber.ended());
}

}  // namespace keelson::packaged
