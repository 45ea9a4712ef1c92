// ServiceStore: the cluster's store as the operations of S3, DynamoDB and SQS see it. Each adapter
// derives its own from it, which knows buckets, tables or queues. Four rules hold for all three:
//
//   outcomes   A failed read has changed nothing, whatever the failure was. A failed write has
//              changed nothing only if the store says so; otherwise its outcome is unknown. Clients
//              may send a request again after "nothing was done"; after "unknown" they have to be
//              prepared for the first one to take effect. failure_of() has the table.
//              Each request has a store of its own, which knows whether the request has written.
//              From then on, every refusal of the request says "unknown": see checked().
//   deadlines  A call ends by its caller's deadline. Nothing here makes it longer or shorter.
//   retries    The store itself tries again until the deadline (core/coordinator). An adapter
//              repeats only what it has to decide anew, because a condition did not hold. Every
//              batch has a token, so that the store's repetitions apply it once.
//   caches     What a node remembers by names that clients choose is in a BoundedMap.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/aws/lost_rows.h"
#include "core/aws/sdk_call.h"
#include "core/date/ages.h"
#include "core/kv/accepted_loss.h"
#include "core/kv/store.h"
#include "core/runtime/knob.h"
#include "core/runtime/random.h"

namespace keelson::api {

// What a failure of the store means to a client. Each service has its own errors for these four.
struct StoreFailure {
  enum class Kind {
    nothing_done,  // Sending the request again may succeed.
    too_large,     // Nothing was done; the same request will always fail.
    damaged,       // What is stored cannot be read. Nothing was done.
    unknown,       // The write may have happened, or may yet happen.
  };
  Kind kind;
  std::string why;           // What the store says.
  bool is_outdated = false;  // What the caller had assumed is not so any more.

  // The same in words for clients.
  std::string message() const;
};

enum class StoreCall { read, write };

StoreFailure failure_of(StoreCall call, const Error& error);

// True if the batch was not applied, and never will be.
bool has_changed_nothing(const Result<kv::BatchOutcome>& outcome);

// A map that forgets everything when it has grown to its limit.
template <typename Key, typename Value>
class BoundedMap {
 public:
  explicit BoundedMap(std::size_t size_max = 10'000)
      : size_max_(Knob<std::size_t>{"aws.cache_entries_max", size_max, 2}()) {}

  // nullptr if there is none. Valid until the next change.
  template <typename Wanted>
  const Value* find(const Wanted& key) const {
    const auto found = values_.find(key);
    return found == values_.end() ? nullptr : &found->second;
  }
  void set(const Key& key, Value value) {
    make_room(1);
    values_.insert_or_assign(key, std::move(value));
  }
  // Whoever sets several values that belong together asks for room first, or the last may push out
  // the first.
  void make_room(std::size_t count) {
    if (values_.size() + count > size_max_) values_.clear();
  }
  void erase(const Key& key) { values_.erase(key); }

 private:
  const std::size_t size_max_;
  std::map<Key, Value, std::less<>> values_;
};

// Selects the constructor that makes the store of one request from the store of the node. The two
// share their caches, and the node's store outlives the other.
struct ForOneRequest {};

// `Refusal` is the service's error. Refusal::of(StoreFailure) makes one, and says_unknown() is true
// if it warns its client that the request may have acted.
template <typename Refusal>
class ServiceStore {
 public:
  template <typename T>
  using Outcome = Result<T, Refusal>;
  using Values = std::vector<std::optional<kv::VersionedValue>>;

  // The references outlive this object.
  ServiceStore(kv::Store& store, RandomSource& random) : store_(store), random_(random) {}
  ServiceStore(ServiceStore& shared, ForOneRequest)
      : store_(shared.store_), random_(shared.random_), shared_(&shared) {}

  // True unless each execute() of this request has surely changed nothing.
  bool may_have_written() const { return open_writes_ > 0; }
  // Returns what the request's client may be told. A client takes any other refusal than "unknown"
  // to mean that nothing was done. Adapters pass each answer through here.
  template <typename T>
  Outcome<T> checked(Outcome<T> answer) const {
    if (answer || !may_have_written() || answer.error().says_unknown()) return answer;
    return Refusal::of({StoreFailure::Kind::unknown, answer.error().message});
  }
  // Returns the node's store. A request writes its bookkeeping there, which no client sees, and can
  // still be refused afterwards.
  ServiceStore& shared() { return shared_ == nullptr ? *this : *shared_; }

  // As those of kv::Store.
  Outcome<Values> get(std::vector<Bytes> keys, Deadline deadline) {
    return explained(StoreCall::read, store_.get(std::move(keys), deadline));
  }
  Outcome<kv::ScanReply> scan(kv::ScanRequest request, Deadline deadline) {
    return explained(StoreCall::read, store_.scan(std::move(request), deadline));
  }
  // See lost_rows.h.
  Outcome<Values> get_around_lost(const std::vector<Bytes>& keys, Deadline deadline) {
    return explained(StoreCall::read, api::get_around_lost(store_, keys, deadline));
  }
  Outcome<kv::ScanReply> scan_around_lost(kv::ScanRequest request, Deadline deadline) {
    return explained(StoreCall::read, api::scan_around_lost(store_, std::move(request), deadline));
  }
  // True if an operator lets readers pass this version of a row, whose value is lost.
  Outcome<bool> is_loss_accepted(BytesView key, std::uint64_t version, Deadline deadline) {
    KEELSON_TRY(const Values found,
                get_around_lost({kv::accepted_versions_key(), kv::acceptance_key(key)}, deadline));
    return (found[0] && kv::LostVersions::of(found[0]->value).contains(version)) ||
           (found[1] && found[1]->version >= version);
  }
  // Whatever deletes data for its age asks this, after it has read that data.
  Outcome<date::Ages> ages(std::int64_t now_ms, Deadline deadline) {
    KEELSON_TRY(const Values found, get({date::doubts_key()}, deadline));
    return date::Ages(now_ms, date::doubts_in(found[0]));
  }
  // A batch without a token is given one.
  Outcome<kv::BatchOutcome> execute(kv::Batch batch, Deadline deadline) {
    ++open_writes_;  // Before the call, because its fiber may be killed while it waits.
    Result<kv::BatchOutcome> outcome = execute_with_token(batch, deadline);
    if (has_changed_nothing(outcome)) --open_writes_;
    return explained(StoreCall::write, std::move(outcome));
  }
  // Applies at most one batch of the call, whichever attempt and node it comes from. If the id
  // turns out to be another call's, it is cleared, and the batch is refused by its first condition.
  //
  // The call's token is token_of(0). Releases before 0.11.0 use a token up with each refusal, and
  // go on with token_of(1). REQUIRES: as Batch::may_be_repeated.
  template <typename TokenOf>
  Outcome<kv::BatchOutcome> execute_once(kv::Batch batch, SdkCall& call, const TokenOf& token_of,
                                         Deadline deadline) {
    if (call.id.empty()) return execute(std::move(batch), deadline);
    using Source = kv::BatchOutcome::Source;
    for (std::size_t used_up = 0;; ++used_up) {
      auto outcome = execute({.token = token_of(used_up),
                              .conditions = batch.conditions,
                              .mutations = std::move(batch.mutations),
                              .may_be_repeated = true,
                              .is_first_attempt = call.is_first_attempt()},
                             deadline);
      if (outcome && outcome->source == Source::first_attempt && call.is_first_attempt()) {
        if (outcome->applied) --open_writes_;  // The other call has written, and not this one.
        call.id.clear();
        return kv::BatchOutcome();
      }
      if (!outcome || outcome->applied || outcome->source == Source::this_batch) return outcome;
      batch.mutations = std::move(outcome->mutations);
    }
  }
  // For rows that no client sees before another write refers to them: to clients, a failure has
  // changed as little as that of a read.
  Outcome<kv::BatchOutcome> execute_unseen(kv::Batch batch, Deadline deadline) {
    return explained(StoreCall::read, execute_with_token(batch, deadline));
  }

  Bytes new_identifier() { return random_.identifier(); }

 protected:
  kv::Store& kv_store() const { return store_; }
  RandomSource& random() const { return random_; }

 private:
  Result<kv::BatchOutcome> execute_with_token(kv::Batch& batch, Deadline deadline) {
    if (batch.token.empty()) batch.token = kv::own_token(new_identifier());
    return store_.execute(std::move(batch), deadline);
  }
  template <typename T>
  static Outcome<T> explained(StoreCall call, Result<T> result) {
    if (!result) return Refusal::of(failure_of(call, result.error()));
    return *std::move(result);
  }

  kv::Store& store_;
  RandomSource& random_;
  ServiceStore* const shared_ = nullptr;  // It is null in the node's store.
  std::size_t open_writes_ = 0;           // These batches were applied, or may be.
};

// A store that knows records by their names: tables or queues. `Record` has decode(value, version).
template <typename Record, typename Refusal>
class RecordStore : public ServiceStore<Refusal> {
 public:
  template <typename T>
  using Outcome = Result<T, Refusal>;

  // The record as it is now. Errors: the service's for a name that does not exist.
  Outcome<Record> read(const std::string& name, Deadline deadline) {
    KEELSON_TRY(const auto found, this->get({key_of_(name)}, deadline));
    if (!found[0]) {
      forget(name);
      return missing_(name);
    }
    auto record = Record::decode(found[0]->value, found[0]->version);
    if (!record) return Refusal::of(failure_of(StoreCall::read, record.error()));
    known_.set(name, *record);
    return *std::move(record);
  }
  // The record as it was when this node last read it, which mostly takes no time. Whoever acts on
  // it must make sure that it is current, by a condition or a mark, and call forget() if it is not.
  Outcome<Record> find(const std::string& name, Deadline deadline) {
    const Record* const known = known_.find(name);
    return known == nullptr ? read(name, deadline) : Outcome<Record>(*known);
  }
  void forget(const std::string& name) { known_.erase(name); }

 protected:
  // `key_of` gives the key of the record with this name, `missing` the refusal when there is none.
  RecordStore(kv::Store& store, RandomSource& random, Bytes (*key_of)(std::string_view name),
              Refusal (*missing)(std::string_view name))
      : ServiceStore<Refusal>(store, random),
        key_of_(key_of),
        missing_(missing),
        own_known_(std::make_unique<Known>()),
        known_(*own_known_) {}
  RecordStore(RecordStore& shared, ForOneRequest tag)
      : ServiceStore<Refusal>(shared, tag),
        key_of_(shared.key_of_),
        missing_(shared.missing_),
        known_(shared.known_) {}

 private:
  using Known = BoundedMap<std::string, Record>;

  Bytes (*const key_of_)(std::string_view name);
  Refusal (*const missing_)(std::string_view name);
  const std::unique_ptr<Known> own_known_;  // Only the node's store has it.
  Known& known_;
};

// --- conditions of batches ---

// `site` lets tests/conditions drop the conditions of one line. A helper passes on its caller's.

inline kv::Condition exists(Bytes key, SourceLine site = SourceLine::here()) {
  return {.key = std::move(key), .site = site};
}
inline kv::Condition is_absent(Bytes key, SourceLine site = SourceLine::here()) {
  return {.key = std::move(key), .kind = kv::Condition::Kind::absent, .site = site};
}
inline kv::Condition version_is(Bytes key, std::uint64_t version,
                                SourceLine site = SourceLine::here()) {
  return {.key = std::move(key),
          .kind = kv::Condition::Kind::version_is,
          .version = version,
          .site = site};
}
// The value is still what was read, or there still is none.
inline kv::Condition is_unchanged(Bytes key, const std::optional<kv::VersionedValue>& value,
                                  SourceLine site = SourceLine::here()) {
  return value ? version_is(std::move(key), value->version, site) : is_absent(std::move(key), site);
}

}  // namespace keelson::api
