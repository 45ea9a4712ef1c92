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
    if (entered.contains(function.begin)) {
      std::ranges::copy(places_of(file, function), std::back_inserter(offsets));
    } else if (watches_entry(file, function)) {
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
  const packaged::Offsets places = places_of(file, *function);
  visit.add_places(places);
  return !places.empty() && places.front() == visit.offset;
}

// The author of a function in C++ takes long to find, so that waits until it runs.
bool EnteredFunctions::watches_entry(packaged::CodeFile& file,
                                     const packaged::CodeFunction& function) {
  return !file.is_go() || file.author_of(function) != packaged::Author::runtime;
}

packaged::Offsets EnteredFunctions::places_of(packaged::CodeFile& file,
                                              const packaged::CodeFunction& function) {
  if (file.author_of(function) == packaged::Author::runtime) return {};
  return file.places_in(function);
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
