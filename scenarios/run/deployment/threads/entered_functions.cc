// Tested by tests/tools/test_places.py.
#include "scenarios/run/deployment/threads/entered_functions.h"

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/code/authors.h"
#include "sim/kernel/code/code_file.h"

namespace keelson::programs {

packaged::Offsets EnteredFunctions::places_in(const packaged::MappedCode& code,
                                              const packaged::Offsets& running) {
  packaged::CodeFile& file = *code.file;
  std::set<std::uint64_t>& entered = entries_[file.shape()];
  for (const std::uint64_t offset : running) {
    if (const auto* const function = file.function_at(offset)) entered.insert(function->begin);
  }
  packaged::Offsets offsets;
  for (const packaged::CodeFunction& function : file.functions()) {
    const bool is_entered = entered.contains(function.begin);
    // The author of a function in C++ takes long to find, so that waits until it runs.
    if ((is_entered || file.is_go()) && file.author_of(function) == packaged::Author::runtime)
      continue;
    if (is_entered) {
      std::ranges::copy(file.places_in(function), std::back_inserter(offsets));
    } else {
      offsets.push_back(function.begin);
    }
  }
  return offsets;
}

bool EnteredFunctions::on_visit(packaged::Visit& visit) {
  packaged::CodeFile& file = *visit.code.file;
  const packaged::CodeFunction* const function = file.function_at(visit.offset);
  CHECK(function != nullptr);
  if (function->begin != visit.offset) return true;
  entries_[file.shape()].insert(visit.offset);
  if (file.author_of(*function) == packaged::Author::runtime) return false;
  visit.add_places(file.places_in(*function));
  return file.is_place(visit.offset);
}

packaged::Offsets places_in_block(packaged::CodeFile& file, std::uint64_t begin) {
  packaged::Offsets offsets;
  for (const auto& function : file.functions_between(begin, begin + kBytesOfBlock)) {
    if (file.author_of(function) == packaged::Author::runtime) continue;
    std::ranges::copy_if(file.places_in(function), std::back_inserter(offsets),
                         [&](std::uint64_t place) { return place - begin < kBytesOfBlock; });
  }
  return offsets;
}

packaged::Author author_at(const packaged::MappedCode& code, std::uint64_t offset) {
  const packaged::CodeFunction* const function = code.file->function_at(offset);
  CHECK(function != nullptr);
  return std::max(code.file->author_of(*function), packaged::author_of_binary(code.path));
}

}  // namespace keelson::programs
