// GoLines: the table with which Go prints its own stacks. Even a stripped program has it, and
// `go test` writes no DWARF. It reads the formats of Go 1.16 and later:
//
//   header   = magic:4 0:2 1:1 8:1 functions:8 files:8 [ text:8 ] names:8 units:8 paths:8 values:8
//              index:8
//   index    = { entry record-offset } end          each of 4 bytes, or of 8 before Go 1.18
//   record   = entry name:4 _:12 files:4 lines:4 _:4 unit:4 ...
//   values   = { zigzag-varint(change of value) varint(bytes of code) } 0
#pragma once

#include <cstdint>
#include <memory>

#include "sim/kernel/code/code_file.h"
#include "sim/kernel/code/elf_image.h"
#include "sim/kernel/code/line_table.h"

namespace keelson::packaged {

class GoLines final : public LineTable {
 public:
  static bool is_go(const ElfImage& image);
  // The image outlives this object.
  explicit GoLines(const ElfImage& image);

  // They are sorted. There are none if the table cannot be read.
  const std::vector<CodeFunction>& functions() const { return functions_; }

  std::optional<SourceLine> line_at(std::uint64_t address) override;
  std::optional<Author> author_of(const CodeFunction& function) override;
  std::vector<std::uint64_t> addresses_of(std::string_view file, int line) override;
  std::vector<Statement> statements_in(const CodeFunction& function) override;

 private:
  // A value holds from its address up to the next one's.
  using Values = std::vector<std::pair<std::uint64_t, int>>;

  // These return 0, or an empty text, outside the table.
  std::uint64_t number_at(std::uint64_t position, std::size_t bytes) const;
  std::string_view text_at(std::uint64_t position) const;
  std::uint64_t take_varint(std::uint64_t& position) const;

  std::optional<std::size_t> function_at(std::uint64_t address) const;
  Values values_of(std::size_t function, std::uint64_t field) const;
  std::string_view path_of(std::size_t function, int file) const;
  std::string_view path_at(std::size_t function, std::uint64_t address) const;

  std::string_view table_;
  std::uint64_t units_ = 0;
  std::uint64_t paths_ = 0;
  std::uint64_t values_ = 0;
  std::vector<CodeFunction> functions_;
  std::vector<std::uint64_t> records_;  // The fields after each function's entry begin here.
  std::string_view root_;
};

// Finds the code with which Go starts goroutines. No system call shows that.
// REQUIRES: the file has this place.
bool is_go_statement(CodeFile& file, std::uint64_t place);

}  // namespace keelson::packaged
