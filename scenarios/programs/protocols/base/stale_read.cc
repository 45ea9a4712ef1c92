// Tested by tests/scenarios/protocols/stale_read_test.cc and
// tests/scenarios/protocols/contradiction_test.cc.
#include "scenarios/programs/protocols/base/stale_read.h"

#include <fmt/format.h>

#include <vector>

#include "core/base/check.h"
#include "scenarios/base/contradiction.h"

namespace keelson::programs {

namespace {

using checker::Kind;
using checker::Operation;
using checker::Outcome;

bool is_done_before(const Operation& one, const Operation& other) {
  return one.outcome == Outcome::ok && one.returned_at < other.called_at;
}

// Returns the last change that the read had to see, if the value that it found is older than that.
const Operation* missed_change(const Operation& read,
                               const std::vector<const Operation*>& changes) {
  const Operation* last = nullptr;
  for (const Operation* const change : changes) {
    if (is_done_before(*change, read) && (last == nullptr || change->called_at > last->called_at)) {
      last = change;
    }
  }
  if (last == nullptr) return nullptr;
  bool was_there = !read.value;  // A key begins without a value.
  for (const Operation* const change : changes) {
    if (change->value != read.value || change->called_at > read.returned_at) continue;
    if (!is_done_before(*change, *last)) return nullptr;  // This may explain the read.
    was_there = true;
  }
  return was_there ? last : nullptr;
}

std::string time_of_answer(const Operation& operation) {
  return scenarios::say_rounded(sim::TrueTime{operation.returned_at.value_or(0)});
}

std::string request_in_words(const checker::Operation& operation) {
  const std::string value = operation.value.value_or("");
  switch (operation.kind) {
    case checker::Kind::read:
      return fmt::format("a read of `{}`", operation.key);
    case checker::Kind::write:
      return fmt::format("`{} = {}`", operation.key, value);
    case checker::Kind::remove:
      return fmt::format("the deletion of `{}`", operation.key);
    case checker::Kind::enqueue:
      return fmt::format("adding {} to `{}`", value, operation.key);
    case checker::Kind::dequeue:
      return fmt::format("taking from `{}`", operation.key);
  }
  check_failed("known kind of operation", __FILE__, __LINE__);
}

}  // namespace

std::optional<StaleRead> find_stale_read(const checker::History& history, const std::string& key) {
  std::vector<const Operation*> changes;
  for (const Operation& each : history.operations) {
    const bool is_change = each.kind == Kind::write || each.kind == Kind::remove;
    if (each.key == key && is_change && each.outcome != Outcome::fail) changes.push_back(&each);
  }
  for (const Operation& read : history.operations) {
    if (read.key != key || read.kind != Kind::read || read.outcome != Outcome::ok) continue;
    if (const Operation* const missed = missed_change(read, changes)) {
      return StaleRead{missed, &read};
    }
  }
  return std::nullopt;
}

std::string describe_stale_read(const checker::History& history, const std::string& key,
                                const ServerOf& server_of) {
  const std::optional<StaleRead> stale = find_stale_read(history, key);
  if (!stale) return "";
  const Operation& read = *stale->read;
  return fmt::format("{} at {}; at {} a read from {} found {}",
                     label_of(*stale->missed, server_of(*stale->missed)),
                     time_of_answer(*stale->missed), time_of_answer(read), server_of(read),
                     read.value ? "the older value " + *read.value : "nothing");
}

std::string label_of(const checker::Operation& operation, const std::string& server) {
  const std::string request = request_in_words(operation);
  if (operation.outcome != checker::Outcome::ok) {
    const bool has_failed = operation.outcome == checker::Outcome::fail;
    return fmt::format("{} at {} {}", request, server,
                       has_failed ? "failed" : "had an unknown outcome");
  }
  const std::string found = operation.value.value_or("nothing");
  if (operation.kind == checker::Kind::read) {
    return fmt::format("a read from {} found {}", server, found);
  }
  if (operation.kind == checker::Kind::dequeue) {
    return fmt::format("{} took {} from `{}`", server, found, operation.key);
  }
  return fmt::format("{} acknowledged {}", server, request);
}

}  // namespace keelson::programs
