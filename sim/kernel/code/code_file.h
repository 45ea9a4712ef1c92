// CodeFile: the functions, places and source lines of a program or a shared library. It reads each
// function at its first use, so a large program costs only what runs of it. START HERE.
//
// All positions are offsets in the file, which are the same wherever a process has mapped it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/kernel/code/elf_image.h"
#include "sim/kernel/code/instructions.h"
#include "sim/kernel/places.h"

namespace keelson::packaged {

class CodeFile {
 public:
  // The descriptor stays the caller's. Runs share the result while the file stays the same.
  static std::shared_ptr<CodeFile> open(int descriptor);
  // Takes over the descriptor.
  explicit CodeFile(int descriptor);

  bool is_go() const { return is_go_; }
  // Two builds of the same code have the same shape, whatever their names.
  std::uint64_t shape() const { return shape_; }
  const ElfImage& image() const { return image_; }

  // They are sorted, and do not overlap. There are none if the file cannot be read.
  std::span<const CodeFunction> functions() const { return functions_; }
  std::span<const CodeFunction> functions_between(std::uint64_t begin, std::uint64_t end) const;
  // Returns null if no function has this offset.
  const CodeFunction* function_at(std::uint64_t offset) const;
  std::optional<std::uint64_t> find_function(const std::string& symbol);

  Author author_of(const CodeFunction& function);
  const FunctionPlaces& places_in(const CodeFunction& function);
  bool is_place(std::uint64_t offset);
  bool is_place_in_frame(std::uint64_t offset);
  bool begins_instruction(std::uint64_t offset) const;
  // REQUIRES: a function has this offset.
  std::string_view code_at(std::uint64_t offset) const;

  // `path` is the name under which the program knows this file.
  SourceLine line_at(std::uint64_t offset, const std::string& path);
  // Returns the first place at or after each part of the line. `file` may be the end of a path.
  Offsets offsets_of(const std::string& file, int line);

 private:
  void keep_functions(std::vector<CodeFunction> found);
  CodeFunction at_addresses(const CodeFunction& function) const;
  LineTable& lines();

  const ElfImage image_;
  const std::uint64_t to_address_;  // An offset plus this is the address that tables have for it.
  const bool is_go_;
  std::unique_ptr<LineTable> lines_;
  std::vector<CodeFunction> functions_;
  std::uint64_t shape_ = 0;

  // These keep earlier results. A number is where a function begins.
  std::map<std::uint64_t, FunctionPlaces> places_;
  std::map<std::uint64_t, Author> authors_;
  std::map<std::string, std::optional<std::uint64_t>> by_symbol_;
  std::map<std::pair<std::string, int>, Offsets> by_line_;
};

}  // namespace keelson::packaged
