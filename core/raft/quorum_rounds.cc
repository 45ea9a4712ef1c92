// Tested by tests/core/raft/quorum_rounds_test.cc.
#include "core/raft/quorum_rounds.h"

#include "core/base/check.h"

namespace keelson::raft {

std::optional<ReadToken> QuorumRounds::join(LogIndex commit_index) {
  if (is_newest_unsent_ && !reads_.empty() && reads_.back().round == newest_) {
    reads_.back().read_index = commit_index;
    return reads_.back().token;
  }
  return gathering_;
}

ReadToken QuorumRounds::gather() {
  CHECK(!gathering_);
  gathering_ = last_token_ = last_token_.next();
  return last_token_;
}

void QuorumRounds::begin(std::optional<LogIndex> read_index, Instant now) {
  newest_ = newest_.next();
  is_newest_unsent_ = true;
  unconfirmed_.push_back({newest_, now});
  if (!gathering_ || !read_index) return;
  reads_.push_back({newest_, *gathering_, *read_index});
  gathering_.reset();
}

bool QuorumRounds::confirm(Round echoed, std::vector<ReadResult>& results) {
  CHECK(echoed <= newest_);
  if (echoed <= confirmed_) return false;
  confirmed_ = echoed;
  while (!unconfirmed_.empty() && unconfirmed_.front().round <= echoed) {
    confirmed_at_ = unconfirmed_.front().at;
    unconfirmed_.pop_front();
  }
  while (!reads_.empty() && reads_.front().round <= echoed) {
    results.push_back({reads_.front().token, reads_.front().read_index});
    reads_.pop_front();
  }
  return true;
}

void QuorumRounds::fail_reads(std::vector<ReadResult>& results) {
  for (const Reads& each : reads_) results.push_back({each.token, std::nullopt});
  if (gathering_) results.push_back({*gathering_, std::nullopt});
  reads_.clear();
  gathering_.reset();
}

void QuorumRounds::end_term() {
  CHECK(!has_reads());
  newest_ = confirmed_ = Round();
  is_newest_unsent_ = false;
  confirmed_at_.reset();
  unconfirmed_.clear();
}

void QuorumRounds::check_invariants() const {
  CHECK(confirmed_ <= newest_);
  CHECK(unconfirmed_.empty() == (confirmed_ == newest_));
  CHECK(confirmed_at_.has_value() == (confirmed_ != Round()));
  CHECK(reads_.empty() || (confirmed_ < reads_.front().round && reads_.back().round <= newest_));
}

}  // namespace keelson::raft
