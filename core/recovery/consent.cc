// Tested by tests/core/recovery/consent_test.cc.
#include "core/recovery/consent.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "core/base/number.h"
#include "core/base/packed.h"
#include "core/kv/rows.h"

namespace keelson::recovery {

namespace {

// A plan may name thousands of keys, which no command line can hold.
std::uint64_t digest_of_rows(const std::vector<kv::KeyRange>& ranges) {
  if (ranges.empty()) return 0;
  Bytes all;
  for (const kv::KeyRange& range : ranges) all += packed(range.from, range.to);
  return hash64(all) | 1;
}

bool permits_any_row(const Consent& consent) {
  return consent.rows == digest_of_rows({{kv::first_user_key({}), {}}});
}

// A log may grow until the seal. In another term, the lost writes are other ones.
bool permits_writes(const Consent& consent, const GroupPlan& now) {
  if (now.loss < Loss::latest_writes) return true;
  return now.loss <= consent.loss && now.last_term == consent.last_term &&
         now.last_index >= consent.last_index;
}

Result<void> check_group_consent(const GroupPlan& now, const Consent& consent) {
  if (consent.loss == Loss::whole_group) return {};
  if (!permits_writes(consent, now)) return beyond_plan(now.group, "writes");
  if (now.greatest_loss.empty() || permits_any_row(consent)) return {};
  if (consent.rows == digest_of_rows(now.greatest_loss)) return {};
  if (!now.is_being_measured) return beyond_plan(now.group, "rows");
  return Error{ErrorCode::timed_out,
               "the nodes have not measured the damage of " + to_string(now.group) + " yet"};
}

}  // namespace

Consent consent_to(const GroupPlan& read) {
  Consent consent{read.group, read.loss, read.last_term, read.last_index,
                  digest_of_rows(read.greatest_loss)};
  if (read.is_being_measured && permits_any_row(consent)) consent.rows = 0;
  return consent;
}

std::string to_string(const Consent& consent) {
  return fmt::format("g{}:{}:{}:{}:{:x}", consent.group.value, static_cast<int>(consent.loss),
                     consent.last_term.value, consent.last_index.value, consent.rows);
}

std::optional<Consent> parse_consent(std::string_view text) {
  std::array<std::uint64_t, 5> numbers{};
  std::string_view rest = text.substr(text.empty() ? 0 : 1);
  for (std::uint64_t& number : numbers) {
    const std::string_view digits = rest.substr(0, rest.find(':'));
    number = parse_number<std::uint64_t>(digits, &number == &numbers.back() ? 16 : 10).value_or(0);
    rest.remove_prefix(std::min(digits.size() + 1, rest.size()));
  }
  const auto [group, loss, term, index, rows] = numbers;
  if (loss > static_cast<std::uint64_t>(Loss::whole_group)) return std::nullopt;
  const Consent consent{GroupId(group), static_cast<Loss>(loss), raft::Term(term),
                        raft::LogIndex(index), rows};
  // Every malformed text differs from the one that its numbers give.
  return to_string(consent) == text ? std::optional(consent) : std::nullopt;
}

Result<void> check_consent(const Plan& planned, const std::vector<Consent>& consents) {
  for (const GroupPlan& now : planned.groups) {
    const auto consent = std::ranges::find(consents, now.group, &Consent::group);
    if (consent == consents.end()) {
      return Error{ErrorCode::conflict,
                   to_string(now.group) + " is not in the order's plan: look at the plan again"};
    }
    TRY(check_group_consent(now, *consent));
  }
  return {};
}

}  // namespace keelson::recovery
