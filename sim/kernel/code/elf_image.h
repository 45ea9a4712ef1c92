// ElfImage: the sections, segments and symbols of a program or a shared library. It wraps libelf.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "sim/kernel/code/line_table.h"

struct Elf;

namespace keelson::packaged {

class ElfImage {
 public:
  // Takes over the descriptor. A file that is not ELF has no sections and no code.
  explicit ElfImage(int descriptor);
  ~ElfImage();
  ElfImage(const ElfImage&) = delete;
  ElfImage& operator=(const ElfImage&) = delete;

  struct Part {
    std::uint64_t address = 0;
    std::uint64_t offset = 0;
    std::string_view bytes = {};
  };
  // Returns the largest executable segment.
  const Part& code() const { return code_; }
  std::optional<Part> section(std::string_view name) const;
  bool is_writable(std::uint64_t address) const;

  // These are in no order, and may overlap.
  std::vector<CodeFunction> function_symbols() const;
  std::vector<CodeFunction> functions_with_unwind_tables() const;

  Elf* handle() const { return elf_; }
  int descriptor() const { return descriptor_; }

 private:
  std::string_view bytes_at(std::uint64_t offset, std::uint64_t size) const;

  const int descriptor_;
  Elf* elf_ = nullptr;
  Part code_;
  std::vector<CodeFunction> writable_;
};

// libdw keeps whole tables on the stack, and needs more room there than a fiber has.
void on_large_stack(const std::function<void()>& work);

}  // namespace keelson::packaged
