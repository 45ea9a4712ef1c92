// Transactions: a history of transactions on lists or on registers, with keys and values numbered.
//
// Each value is written to a key only once, so a read tells which transaction it depends on
// (Kingsbury and Alvaro, "Elle: inferring isolation anomalies from experimental observations").
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "scenarios/base/checker/reading/event_reader.h"
#include "scenarios/base/checker/reading/value_numbers.h"

namespace keelson::checker {

// This number stands for no transaction, or no value.
inline constexpr std::uint32_t kNil = std::numeric_limits<std::uint32_t>::max();

// A read or a write within a transaction.
struct Access {
  std::uint32_t key = 0;
  bool is_write = false;
  // Its values in Transactions::values(): one for a write, and any number for a read.
  std::uint32_t first = 0;
  std::uint32_t count = 0;
};

struct Transaction {
  std::uint32_t process = 0;
  Outcome outcome = Outcome::unknown;
  bool is_seen = false;        // A read has returned one of its writes.
  bool has_invocation = true;  // Without one, no transaction is known to precede it in real time.
  std::uint32_t first_access = 0;
  std::uint32_t accesses = 0;
  std::size_t invoked = 0;  // Positions, as in Event.
  std::size_t completed = 0;
  std::size_t line = 0;  // It is the completion's line, if there is one.

  bool is_committed() const {
    return outcome == Outcome::ok || (outcome == Outcome::unknown && is_seen);
  }
};

// A value of one key.
struct Version {
  std::uint32_t writer = kNil;
  std::uint32_t previous = kNil;  // The same transaction wrote this to the key just before.
  bool is_final = true;           // The transaction wrote nothing to the key afterwards.
  bool is_seen = false;
};

// Transactions are numbered in the order of their invocations.
class Transactions {
 public:
  explicit Transactions(bool has_lists, LineNames line_names = {})
      : has_lists_(has_lists), line_names_(std::move(line_names)) {}

  Result<void> invoke(const Event& event);
  Result<void> complete(const Event& event);
  // Sets the members `is_seen`. Call it after the last event.
  void mark_seen();

  bool has_lists() const { return has_lists_; }
  std::uint32_t size() const { return static_cast<std::uint32_t>(transactions_.size()); }
  std::size_t key_count() const { return keys_.size(); }
  std::size_t process_count() const { return processes_.size(); }
  const Transaction& operator[](std::uint32_t number) const { return transactions_[number]; }
  const std::vector<Version>& versions(std::uint32_t key) const { return keys_[key].versions; }
  std::span<const std::uint32_t> values(const Access& access) const {
    return std::span(values_).subspan(access.first, access.count);
  }
  // The value that was written or read, or the last element of a list; kNil if there is none.
  std::uint32_t last_value(const Access& access) const {
    return access.count == 0 ? kNil : values(access).back();
  }

  // Calls `visit` for each successful transaction and each of its keys, with its accesses to that
  // key in their order.
  using Visit = std::function<void(std::uint32_t transaction, std::span<const Access> accesses)>;
  void for_each_key_of_ok(const Visit& visit) const;

  // Returns the lines of two transactions, or of the first if the second is kNil.
  std::vector<std::size_t> lines(std::uint32_t first, std::uint32_t second) const;

  // These return words for an explanation.
  std::string name(std::uint32_t transaction) const;
  std::string describe(std::uint32_t transaction) const;
  std::string key_text(std::uint32_t key) const { return key_numbers_.text(key); }
  std::string value_text(std::uint32_t key, std::uint32_t value) const;
  std::string read_text(const Access& read) const;

 private:
  struct KeyVersions {
    ValueNumbers numbers;
    std::vector<Version> versions;  // By number.
    std::uint32_t last_written = kNil;
  };

  std::span<const Access> accesses(std::uint32_t transaction) const;
  Result<void> read_accesses(const boost::json::value& list, std::uint32_t transaction,
                             bool has_results);
  Result<void> read_access(const boost::json::value& access, std::uint32_t transaction,
                           bool has_results);
  Result<void> claim(std::uint32_t key, std::uint32_t value, std::uint32_t transaction);
  void release_writes(std::uint32_t transaction);
  std::uint32_t add_value(std::uint32_t key, const boost::json::value& value);

  const bool has_lists_;
  const LineNames line_names_;
  std::vector<Transaction> transactions_;
  std::vector<Access> accesses_;
  std::vector<std::uint32_t> values_;
  ValueNumbers key_numbers_;
  std::vector<KeyVersions> keys_;
  std::map<std::string, std::uint32_t> processes_;
  std::map<std::size_t, std::uint32_t> open_;  // By the position of the invocation.
};

}  // namespace keelson::checker
