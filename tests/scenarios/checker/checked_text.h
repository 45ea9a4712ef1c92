// Checks a history that is given as text, as keelson-check does.
#pragma once

#include <string>
#include <string_view>

#include "scenarios/base/checker/history_checker.h"

namespace keelson::checker {

// Returns the conclusion in words, or the error.
inline std::string checked_text(std::string_view text, const CheckOptions& options) {
  const auto checker = make_checker(options);
  EventReader reader(options, *checker);
  const auto read = read_events(text, "h", reader);
  return read ? describe(conclude(options, reader, *checker)) : read.error().message;
}

// Returns "valid", the names of the anomalies, why the result is unknown, or the error.
inline std::string verdict_on(std::string_view text, const CheckOptions& options) {
  const std::string words = checked_text(text, options);
  if (words.starts_with("valid")) return "valid";
  if (words.starts_with("h:")) return words;
  const std::size_t begin = words.find("): ") + 3;
  return words.substr(begin, words.find('\n') - begin);
}

// One record of EDN, on a line of its own.
inline std::string edn_event(int process, std::string_view type, std::string_view f,
                             std::string_view value) {
  return "{:process " + std::to_string(process) + " :type :" + std::string(type) +
         " :f :" + std::string(f) + " :value " + std::string(value) + "}\n";
}

}  // namespace keelson::checker
