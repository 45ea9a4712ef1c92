#include "scenarios/programs/protocols/base/stale_read.h"

#include <gtest/gtest.h>

#include <utility>

namespace keelson::programs {
namespace {

// The operation takes 100 ms, and its process is the server that it asks.
checker::Operation operation_at(std::int64_t second, checker::Kind kind, const char* value,
                                checker::Outcome outcome = checker::Outcome::ok) {
  checker::Operation operation;
  operation.process = kind == checker::Kind::read ? "n2" : "n1";
  operation.key = "x";
  operation.kind = kind;
  operation.outcome = outcome;
  if (value != nullptr) operation.value = value;
  operation.called_at = second * 1'000'000'000;
  operation.returned_at = *operation.called_at + 100'000'000;
  return operation;
}

TEST(StaleReadTest, OnlyAReadThatCertainlyMissesAChangeIsDescribed) {
  using enum checker::Kind;
  const auto at = [](auto... arguments) { return operation_at(arguments...); };
  const std::pair<std::vector<checker::Operation>, const char*> table[] = {
      {{at(1, write, "16"), at(2, write, "17"), at(3, read, nullptr)},
       "n1 acknowledged `x = 17` at 2.100 s; at 3.100 s a read from n2 found nothing"},
      {{at(1, write, "16"), at(2, write, "17"), at(3, read, "16")},
       "n1 acknowledged `x = 17` at 2.100 s; at 3.100 s a read from n2 found the older value 16"},
      {{at(1, write, "16"), at(2, remove, nullptr), at(3, read, "16")},
       "n1 acknowledged the deletion of `x` at 2.100 s; at 3.100 s a read from n2 found the older "
       "value 16"},
      {{at(1, write, "16"), at(2, read, "16")}, ""},
      {{at(1, write, "16"), at(1, read, nullptr)}, ""},
      {{at(1, write, "16"), at(1, write, "17"), at(2, read, "16")}, ""},
      {{at(1, write, "16"), at(2, read, "never written")}, ""},
      {{at(1, write, "16", checker::Outcome::unknown), at(2, read, nullptr)}, ""},
      {{at(1, remove, nullptr, checker::Outcome::unknown), at(2, write, "17"),
        at(3, read, nullptr)},
       ""}};
  const auto server_of = [](const checker::Operation& operation) { return operation.process; };
  for (const auto& [operations, text] : table) {
    EXPECT_EQ(describe_stale_read({.operations = operations, .events = {}}, "x", server_of), text);
  }
}

}  // namespace
}  // namespace keelson::programs
