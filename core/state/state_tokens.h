// Which tokens a group remembers, by hash: in memory, so that a batch with a new token, which
// nearly all are, is known to be one without a look at the database.
#pragma once

#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/base/bytes.h"
#include "core/kv/hlc.h"
#include "core/kv/tokens.h"

namespace keelson::kv {

// Tokens are numbered from 0 in the order of the log; the newest `limit` of them are remembered.
class TokenIndex {
 public:
  explicit TokenIndex(std::uint64_t limit) : limit_(limit) {}

  // All tokens of one call have the same hash.
  static std::uint64_t hash_of(BytesView token) { return hash64(TokenParts::of(token).call); }

  // The numbers of the remembered tokens with this hash, newest first: nearly always none or one.
  std::vector<std::uint64_t> find(std::uint64_t hash) const;
  // Returns the first of those numbers.
  std::optional<std::uint64_t> newest(std::uint64_t hash) const;

  // The next token, which makes the oldest forgotten if there are too many.
  // `time` is the stamp of its batch, or 0 until complete_times(). REQUIRES: number == next().
  void add(std::uint64_t hash, std::uint64_t number, Timestamp time = {});

  // Only leaders consult the times. After a restart they are upper bounds, so replicas may differ.

  // The ring has the token of every batch that was stamped after this time.
  Timestamp forgotten_until() const { return forgotten_until_; }
  // Tokens up to this time may be missing, as after a recovery from damaged pages.
  void doubt_until(Timestamp time) { forgotten_until_ = std::max(forgotten_until_, time); }
  // REQUIRES: the token of this number is remembered.
  Timestamp time_of(std::uint64_t number) const { return tokens_[number % limit_].time; }
  // Ends the loading. The database has no time for a refused batch, so it takes that of the next
  // token, or `last`.
  void complete_times(Timestamp last);

  // For loading: the tokens are added from this number on. REQUIRES: none was added.
  void begin_at(std::uint64_t number);
  std::uint64_t next() const { return next_; }
  std::uint64_t count() const { return count_; }

 private:
  struct Token {
    std::uint64_t hash = 0;
    std::uint64_t before_plus_1 = 0;  // The token before it with the same hash; 0: there is none.
    Timestamp time = {};
  };

  std::uint64_t limit_;
  std::uint64_t next_ = 0;
  std::uint64_t count_ = 0;
  Timestamp forgotten_until_;
  std::vector<Token> tokens_;  // By number modulo limit_; grows to that size.
  boost::unordered_flat_map<std::uint64_t, std::uint64_t> newest_;  // By hash.
};

}  // namespace keelson::kv
