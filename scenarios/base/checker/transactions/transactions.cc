// Tested by tests/scenarios/checker/transactions_test.cc.
#include "scenarios/base/checker/transactions/transactions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>

namespace keelson::checker {

Result<void> Transactions::invoke(const Event& event) {
  if (!event.op.empty() && event.op != "txn" && !event.is_jepsen) {
    return unknown_operation(event, "txn");
  }
  const auto next_process = static_cast<std::uint32_t>(processes_.size());
  const std::uint32_t number = size();
  transactions_.push_back(
      {.process = processes_.try_emplace(event.process, next_process).first->second,
       .has_invocation = event.has_invocation,
       .invoked = event.position,
       .line = event.line});
  open_[event.position] = number;
  return read_accesses(event.value, number, false);
}

Result<void> Transactions::complete(const Event& event) {
  const std::uint32_t number = open_.at(event.invoked_position);
  if (event.outcome == Outcome::ok) {
    // The completion says what the transaction did, as in Jepsen.
    const bool has_value = !event.value.is_null();
    const auto invoked = accesses(number);
    if (!has_value && !std::all_of(invoked.begin(), invoked.end(),
                                   [](const Access& each) { return each.is_write; })) {
      return bad_record("\"value\" is missing: it should repeat the transaction with its results");
    }
    if (has_value) {
      release_writes(number);
      TRY(read_accesses(event.value, number, true));
    }
  }
  Transaction& transaction = transactions_[number];
  transaction.outcome = event.outcome;
  transaction.completed = event.position;
  if (event.line != 0) transaction.line = event.line;
  open_.erase(event.invoked_position);
  return {};
}

Result<void> Transactions::read_accesses(const boost::json::value& list, std::uint32_t transaction,
                                         bool has_results) {
  if (!list.is_array()) {
    return bad_record("a transaction should be a list of reads and writes, not " +
                      short_text_of(list));
  }
  transactions_[transaction].first_access = static_cast<std::uint32_t>(accesses_.size());
  transactions_[transaction].accesses = 0;
  for (const boost::json::value& access : list.get_array()) {
    TRY(read_access(access, transaction, has_results));
    ++transactions_[transaction].accesses;
  }
  return {};
}

Result<void> Transactions::read_access(const boost::json::value& access, std::uint32_t transaction,
                                       bool has_results) {
  const char* const write = has_lists_ ? "append" : "w";
  const boost::json::array* const parts = access.if_array();
  // A read whose result is not known yet may leave it out.
  const bool is_short = !has_results && parts != nullptr && parts->size() == 2;
  const bool has_shape =
      parts != nullptr && (parts->size() == 3 || is_short) && (*parts)[0].is_string();
  const bool is_write = has_shape && (*parts)[0].get_string() == write;
  if (!has_shape ||
      (is_write ? is_short || parts->back().is_null() : (*parts)[0].get_string() != "r")) {
    return bad_record(fmt::format(R"(expected ["{}", key, value] or ["r", key, result], found {})",
                                  write, short_text_of(access)));
  }
  const std::uint32_t key = key_numbers_.number_of((*parts)[1]);
  if (key == keys_.size()) keys_.emplace_back();
  const boost::json::value& value = parts->back();
  const auto first = static_cast<std::uint32_t>(values_.size());
  if (is_write) {
    TRY(claim(key, add_value(key, value), transaction));
  } else if (has_results && !value.is_null()) {
    if (has_lists_ && !value.is_array()) {
      return bad_record("a read should return a list or null, not " + short_text_of(value));
    }
    if (has_lists_) {
      for (const boost::json::value& element : value.get_array()) add_value(key, element);
    } else {
      add_value(key, value);
    }
  }
  accesses_.push_back({.key = key,
                       .is_write = is_write,
                       .first = first,
                       .count = static_cast<std::uint32_t>(values_.size()) - first});
  return {};
}

std::uint32_t Transactions::add_value(std::uint32_t key, const boost::json::value& value) {
  KeyVersions& known = keys_[key];
  const std::uint32_t number = known.numbers.number_of(value);
  if (number == known.versions.size()) known.versions.emplace_back();
  values_.push_back(number);
  return number;
}

Result<void> Transactions::claim(std::uint32_t key, std::uint32_t value,
                                 std::uint32_t transaction) {
  KeyVersions& known = keys_[key];
  Version& version = known.versions[value];
  // A client may retry a failed transaction with the same values.
  if (version.writer != kNil && transactions_[version.writer].outcome != Outcome::fail) {
    return bad_record(
        fmt::format("{} is written to key {} in line {}, too; write each value to a key only once",
                    value_text(key, value), key_text(key), transactions_[version.writer].line));
  }
  const bool follows_own =
      known.last_written != kNil && known.versions[known.last_written].writer == transaction;
  version = {.writer = transaction, .previous = follows_own ? known.last_written : kNil};
  if (follows_own) known.versions[known.last_written].is_final = false;
  known.last_written = value;
  return {};
}

void Transactions::release_writes(std::uint32_t transaction) {
  for (const Access& access : accesses(transaction)) {
    if (access.is_write) keys_[access.key].versions[last_value(access)] = {};
  }
}

void Transactions::mark_seen() {
  for (std::uint32_t reader = 0; reader < size(); ++reader) {
    for (const Access& access : accesses(reader)) {
      if (access.is_write) continue;
      for (const std::uint32_t value : values(access)) {
        Version& version = keys_[access.key].versions[value];
        version.is_seen = true;
        if (version.writer != kNil) transactions_[version.writer].is_seen = true;
      }
    }
  }
}

std::span<const Access> Transactions::accesses(std::uint32_t transaction) const {
  const Transaction& found = transactions_[transaction];
  return std::span(accesses_).subspan(found.first_access, found.accesses);
}

void Transactions::for_each_key_of_ok(const Visit& visit) const {
  std::vector<Access> sorted;
  for (std::uint32_t number = 0; number < size(); ++number) {
    if (transactions_[number].outcome != Outcome::ok) continue;
    const auto all = accesses(number);
    sorted.assign(all.begin(), all.end());
    std::stable_sort(sorted.begin(), sorted.end(),
                     [](const Access& a, const Access& b) { return a.key < b.key; });
    for (std::size_t begin = 0, end = 0; begin < sorted.size(); begin = end) {
      while (end < sorted.size() && sorted[end].key == sorted[begin].key) ++end;
      visit(number, std::span(sorted).subspan(begin, end - begin));
    }
  }
}

std::vector<std::size_t> Transactions::lines(std::uint32_t first, std::uint32_t second) const {
  if (second == kNil) return {transactions_[first].line};
  return {transactions_[first].line, transactions_[second].line};
}

std::string Transactions::name(std::uint32_t transaction) const {
  return fmt::format("T{}", transactions_[transaction].line);
}

std::string Transactions::describe(std::uint32_t transaction) const {
  constexpr std::size_t kShown = 12;
  const Transaction& found = transactions_[transaction];
  std::vector<std::string> parts;
  for (const Access& access : accesses(transaction)) {
    if (parts.size() == kShown) {
      parts.emplace_back("...");
      break;
    }
    const std::string key = key_text(access.key);
    if (access.is_write) {
      parts.push_back(fmt::format("{} {} {}", has_lists_ ? "append" : "w", key,
                                  value_text(access.key, last_value(access))));
    } else {
      parts.push_back(
          fmt::format("r {} {}", key, found.outcome == Outcome::ok ? read_text(access) : "?"));
    }
  }
  const char* const outcome = found.outcome == Outcome::ok     ? ""
                              : found.outcome == Outcome::fail ? ", failed"
                                                               : ", outcome unknown";
  return fmt::format("{} ({}{}): {}", name(transaction), line_names_.name(found.line), outcome,
                     fmt::join(parts, ", "));
}

std::string Transactions::value_text(std::uint32_t key, std::uint32_t value) const {
  return value == kNil ? "null" : keys_[key].numbers.text(value);
}

std::string Transactions::read_text(const Access& read) const {
  if (!has_lists_) return value_text(read.key, last_value(read));
  constexpr std::size_t kShown = 8;
  const auto all = values(read);
  std::vector<std::string> parts;
  if (all.size() > kShown) parts.emplace_back("...");
  for (const std::uint32_t value : all.last(std::min(all.size(), kShown))) {
    parts.push_back(value_text(read.key, value));
  }
  return fmt::format("[{}]", fmt::join(parts, " "));
}

}  // namespace keelson::checker
