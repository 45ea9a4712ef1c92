// Tested by the planted bugs D10 to D19 in tests/mutants.
#include "scenarios/node/oracles/stream_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <set>

#include "core/base/number.h"
#include "core/dynamodb/values/attribute_json.h"

namespace keelson::scenarios {

namespace {

using Checked = Result<void, StreamViolation>;

std::uint64_t version_in(const std::string& number) {
  return number.size() == 25 ? parse_number(number.substr(1, 20)).value_or(0) : 0;
}

bool is_a_day_old(std::uint64_t version, const StreamAnswer& answer) {
  return version < (answer.time - std::chrono::hours(24)).value;
}

class ShardJudge {
 public:
  explicit ShardJudge(const TrueShard& shard) : shard_(shard), seen_(shard.changes.size()) {}

  Checked check(const StreamReading& reading) {
    reading_ = &reading;
    delivered_.clear();
    first_version_ = UINT64_MAX;
    last_number_.clear();
    if (!reading.opening.error.empty()) return check_error(reading.opening);
    for (const StreamAnswer& page : reading.pages) {
      TRY(page.error.empty() ? check_page(page) : check_error(page));
    }
    return {};
  }

 private:
  struct Seen {
    std::string number;  // Empty until a reader gets the record.
    boost::json::value record;
  };

  Checked check_page(const StreamAnswer& page) {
    const boost::json::value answer = boost::json::parse(page.body);
    const boost::json::array& records = answer.at("Records").as_array();
    const bool is_end = !answer.as_object().contains("NextShardIterator");
    if (is_end && (shard_.closed == UINT64_MAX || !records.empty())) {
      return StreamViolation{"end", "a shard ended while it was open, or with records"};
    }
    for (const boost::json::value& record : records) TRY(check_record(record));
    for (std::size_t i = 0; i < shard_.changes.size(); ++i) {
      const ItemChange& change = shard_.changes[i];
      if (delivered_.contains(i) || !is_after_start(i)) continue;
      const bool is_passed = is_end || change.version < version_in(last_number_);
      const bool is_late = records.size() < page.limit && change.moment <= page.called;
      if (!is_passed && !is_late) continue;
      return StreamViolation{
          is_passed ? "skipped" : "missing",
          fmt::format("a reader from {} {} did not get the change of {} with version {}",
                      reading_->type, reading_->number, boost::json::serialize(key_of(change)),
                      change.version)};
    }
    return {};
  }

  Checked check_record(const boost::json::value& record) {
    const auto wrong = [&](const char* kind) {
      return StreamViolation{kind, fmt::format("{}: {}", kind, boost::json::serialize(record))};
    };
    const std::string number(record.at_pointer("/dynamodb/SequenceNumber").as_string());
    const std::uint64_t version = version_in(number);
    const auto change =
        std::find_if(shard_.changes.begin(), shard_.changes.end(), [&](const auto& one) {
          return one.version == version && key_of(one) == record.at_pointer("/dynamodb/Keys");
        });
    if (change == shard_.changes.end()) return wrong("a record without a change of its version");
    const auto index = static_cast<std::size_t>(change - shard_.changes.begin());
    if (seen_[index].number.empty()) {
      if (!describes(record.as_object(), number, *change))
        return wrong("a record differs from its change");
      seen_[index] = {number, record};
    }
    if (seen_[index].record != record) return wrong("two readings of a change differ");
    if (number <= last_number_) return wrong("a number did not grow");
    if (is_before_start(index)) return wrong("a record from before the iterator");
    delivered_.insert(index);
    first_version_ = std::min(first_version_, version);
    last_number_ = number;
    return {};
  }

  bool describes(const boost::json::object& record, const std::string& number,
                 const ItemChange& change) const {
    const auto has_image = [&](const char* member, const char* view,
                               const api::dynamodb::Item& item) {
      const auto* const image = record.at("dynamodb").as_object().if_contains(member);
      if (item.empty() || shard_.view.find(view) == std::string::npos) return image == nullptr;
      return image != nullptr && *image == to_json(item);
    };
    const char* name = change.before.empty() ? "INSERT" : "MODIFY";
    if (change.after.empty()) name = "REMOVE";
    const bool is_expiry = change.after.empty() && change.before.contains("ends");
    const auto* const action = find(change.after, "action");
    return record.at("eventName") == name && record.contains("userIdentity") == is_expiry &&
           has_image("OldImage", "OLD", change.before) &&
           has_image("NewImage", "NEW", change.after) &&
           (action == nullptr || number.ends_with(action->octets()));
  }

  Checked check_error(const StreamAnswer& answer) const {
    if (answer.error == "ExpiredIteratorException") return {};  // The reader loses nothing.
    if (answer.error == "ResourceNotFoundException" && is_a_day_old(shard_.closed, answer))
      return {};
    const bool is_at_horizon = reading_->type == "TRIM_HORIZON" && reading_->pages.size() <= 1;
    if (answer.error == "TrimmedDataAccessException" && !is_at_horizon) {
      for (std::size_t i = 0; i < shard_.changes.size(); ++i) {
        const bool is_unread = !delivered_.contains(i) && !is_before_start(i);
        if (is_unread && is_a_day_old(shard_.changes[i].version, answer)) return {};
      }
    }
    return StreamViolation{answer.error, "a reader was refused without a reason: " + answer.body};
  }

  // A change may be neither surely before nor surely after the place where the reading began.
  bool is_before_start(std::size_t index) const {
    const ItemChange& change = shard_.changes[index];
    if (reading_->type == "LATEST") return change.moment <= reading_->opening.called;
    const std::string& number = seen_[index].number;
    if (number.empty()) return change.version < version_in(reading_->number);
    return reading_->type == "AT_SEQUENCE_NUMBER" ? number < reading_->number
                                                  : number <= reading_->number;
  }
  bool is_after_start(std::size_t index) const {
    const ItemChange& change = shard_.changes[index];
    if (change.version > first_version_) return true;
    if (reading_->type == "LATEST") return change.moment > reading_->opening.returned;
    if (reading_->type == "TRIM_HORIZON") return !is_a_day_old(change.version, reading_->pages[0]);
    if (seen_[index].number.empty()) return change.version > version_in(reading_->number);
    return !is_before_start(index);
  }

  boost::json::value key_of(const ItemChange& change) const {
    api::dynamodb::Item key = change.after.empty() ? change.before : change.after;
    std::erase_if(key, [&](const auto& attribute) { return !shard_.key.has(attribute.first); });
    return to_json(key);
  }

  const TrueShard& shard_;
  std::vector<Seen> seen_;  // By change.

  // The state of the reading that is being checked.
  const StreamReading* reading_ = nullptr;
  std::set<std::size_t> delivered_;
  std::uint64_t first_version_ = 0;
  std::string last_number_;
};

}  // namespace

Result<void, StreamViolation> check_shard(const TrueShard& shard,
                                          const std::vector<StreamReading>& readings) {
  ShardJudge judge(shard);
  for (const StreamReading& reading : readings) TRY(judge.check(reading));
  return {};
}

}  // namespace keelson::scenarios
