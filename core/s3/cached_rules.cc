// The adapter's path for requests that are judged by cached rules. No refusal rests on the cache
// alone: the rules are read for it, or confirmed. Tested by tests/core/s3/cached_rules_test.cc.
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "core/aws/service_store.h"
#include "core/kv/store.h"
#include "core/s3/s3_adapter.h"
#include "core/s3/store/bucket_keys.h"

namespace keelson::api::s3 {

// RuleGuard: the store for one request that was judged by cached rules.
//
// Every change of a bucket's rules gives its record a new version. So the guard compares that
// version when the request reads the record. Until it has held once, it is a condition of each
// write. So the rules need no quorum round of their own. If the version is another, the call fails
// and changes nothing, and the adapter judges the request again.
class RuleGuard : public kv::Store {
 public:
  using Values = std::vector<std::optional<kv::VersionedValue>>;

  // `store` outlives this object.
  RuleGuard(kv::Store& store, std::string_view bucket, std::uint64_t version);

  // Guards the bucket that a copy reads from, too.
  void add_source(std::string_view bucket, std::uint64_t version);
  // Keeps the rows that are read together with the bucket's record, for kept_rows().
  void keep_rows() { keeps_rows_ = true; }
  const Values& kept_rows() const { return kept_rows_; }

  // True if nothing was written, and the answer rests on rules that are outdated or were never
  // compared. A failure of the store is an answer by itself.
  bool must_judge_again() const { return !may_have_written_ && (is_outdated_ || !is_settled_); }
  bool is_confirmed() const { return is_confirmed_; }

  Result<kv::BatchOutcome> execute(kv::Batch batch, Deadline deadline) override;
  Result<Values> get(std::vector<Bytes> keys, Deadline deadline) override;
  Result<kv::ScanReply> scan(kv::ScanRequest request, Deadline deadline) override {
    return store_.scan(std::move(request), deadline);
  }
  kv::Timestamp now() override { return store_.now(); }
  void set_write_listener(kv::WriteListener* listener) override {
    store_.set_write_listener(listener);
  }
  bool hears_of(BytesView key) const override { return store_.hears_of(key); }

 private:
  struct Record {
    Bytes key;
    std::uint64_t version = 0;
  };

  Error outdated();

  kv::Store& store_;
  const Record own_;
  Record source_;  // Its key is empty unless the request is a copy.
  bool keeps_rows_ = false;
  Values kept_rows_;
  bool is_confirmed_ = false;  // The own record had its version at a moment of this request.
  bool is_settled_ = false;    // It was compared, or the store has failed.
  bool is_outdated_ = false;
  bool may_have_written_ = false;
};

namespace {

// Tested by tests/core/s3/cached_rules_test.cc, and by the storm's part s3_permissions.

// These operations read the object's rows together with the bucket's record, and change nothing.
bool reads_object(Operation operation) {
  return operation == Operation::get_object || operation == Operation::head_object ||
         operation == Operation::get_object_attributes ||
         operation == Operation::get_object_tagging;
}

// Returns false unless the cached rules of a copy's source allow it, whatever the object is.
[[gnu::noinline]] bool guard_source(const RuleCache& cache, const Call& call, RuleGuard& guard) {
  const auto source = source_of_copy(call.http.headers);
  const BucketRules* const rules = source ? cache.find(source->bucket) : nullptr;
  if (rules == nullptr || rules->ask_for_tags(*call.who)) return false;
  guard.add_source(source->bucket, rules->record_version());
  return rules->check_source(*call.who, call, *source).has_value();
}

[[gnu::noinline]] Outcome<void> check_with_object(const Context& context, const Call& call,
                                                  const RuleGuard& guard, BucketRules& rules) {
  TRY(const auto version, asked_version(call.request));
  TRY(rules.add_object(guard.kept_rows(), version));
  return rules.check_call(context, *call.who, call);
}

}  // namespace

RuleGuard::RuleGuard(kv::Store& store, std::string_view bucket, std::uint64_t version)
    : store_(store), own_{bucket_record_key(bucket), version} {}

void RuleGuard::add_source(std::string_view bucket, std::uint64_t version) {
  source_ = {bucket_record_key(bucket), version};
}

Error RuleGuard::outdated() {
  is_outdated_ = true;
  return {ErrorCode::unavailable, "the bucket's settings have changed just now"};
}

// An operation that reads a bucket's record asks for it first.
Result<RuleGuard::Values> RuleGuard::get(std::vector<Bytes> keys, Deadline deadline) {
  const bool is_own = !keys.empty() && keys.front() == own_.key;
  const bool is_source = !keys.empty() && keys.front() == source_.key;
  Result<Values> found = store_.get(std::move(keys), deadline);
  // A damaged row would show that its object exists, so that failure settles nothing.
  if (!found && failure_of(StoreCall::read, found.error()).kind != StoreFailure::Kind::damaged) {
    is_settled_ = true;
  }
  if (!found || (!is_own && !is_source) || (is_confirmed_ && may_have_written_)) return found;
  const std::uint64_t version = found->front() ? found->front()->version : 0;
  if (is_source && version != source_.version) return outdated();
  if (!is_own) return found;
  if (version != own_.version) return outdated();
  is_confirmed_ = is_settled_ = true;
  if (keeps_rows_ && found->size() > 1) kept_rows_.assign(found->begin() + 1, found->end());
  return found;
}

Result<kv::BatchOutcome> RuleGuard::execute(kv::Batch batch, Deadline deadline) {
  std::vector<kv::Condition>& conditions = batch.conditions;
  const bool is_guarded = !is_confirmed_;
  // A plain put has this very condition already.
  const bool has_it = !conditions.empty() && conditions[0].key == own_.key &&
                      conditions[0].kind == kv::Condition::Kind::version_is &&
                      conditions[0].version == own_.version;
  const bool adds = is_guarded && !has_it;
  if (adds) conditions.insert(conditions.begin(), version_is(own_.key, own_.version));
  Result<kv::BatchOutcome> outcome = store_.execute(std::move(batch), deadline);
  is_settled_ = true;
  if (!outcome || outcome->applied) {
    may_have_written_ = true;
    is_confirmed_ = is_confirmed_ || outcome.has_value();
    return outcome;
  }
  if (is_guarded && outcome->failed_condition == 0) return outdated();
  if (adds) --outcome->failed_condition;
  return outcome;
}

// Guarded has the operations of one request. A streamed answer still uses them, so it owns them.
struct S3Adapter::Guarded : BodySource {
  Guarded(S3Adapter& adapter, std::string_view bucket, std::uint64_t version)
      : guard(adapter.kv_store_, bucket, version),
        store(guard, adapter.store_),
        context{adapter.clock_, adapter.context_.scheduler, store, adapter.options_},
        operations(context, adapter.cors_) {}

  std::optional<std::uint64_t> size() const override { return body->size(); }
  Result<Bytes> next(Deadline deadline) override { return body->next(deadline); }

  RuleGuard guard;
  BucketStore store;
  const Context context;
  Operations operations;
  std::unique_ptr<BodySource> body;
};

[[gnu::noinline]] std::optional<Answer> S3Adapter::perform_by_cached_rules(
    const Call& call, const Authentication& authentication, BodySource& source) {
  const Request& request = call.request;
  const BucketRules* const cached = rules_.find(request.bucket);
  if (cached == nullptr || !asked_version(request)) return std::nullopt;
  BucketRules rules = *cached;
  // The object's tags or its ACL may decide. A read is then judged by the rows that it has found.
  const bool needs_object = (!request.key.empty() && rules.ask_for_tags(*call.who)) ||
                            !rules.check_call(context_, *call.who, call);
  if (needs_object && !reads_object(request.operation)) return std::nullopt;
  auto guarded = std::make_unique<Guarded>(*this, request.bucket, rules.record_version());
  RuleGuard& guard = guarded->guard;
  if (is_copy(request.operation) && !guard_source(rules_, call, guard)) return std::nullopt;
  if (needs_object) guard.keep_rows();

  Answer answer = perform(call, authentication, source, guarded->operations, &rules);
  const bool is_streamed = answer && answer->source != nullptr;
  // A long copy is still at work, and the guard goes on with it.
  if (guard.must_judge_again() && !(is_streamed && is_copy(request.operation))) return std::nullopt;
  if (needs_object) {
    if (!guard.is_confirmed()) return std::nullopt;
    TRY(check_with_object(context_, call, guard, rules));
  }
  if (is_streamed) {
    guarded->body = std::move(answer->source);
    answer->source = std::move(guarded);
  }
  return rules.redact(*call.who, call, std::move(answer));
}

// read_by_rules() reads the rules afterwards anyway, so the cache can stand for the look before.
[[gnu::noinline]] std::optional<Answer> S3Adapter::read_by_cached_rules(
    const Call& call, const Authentication& authentication, BodySource& source) {
  if (call.who->is_unlimited() || is_write(call.request.operation)) return std::nullopt;
  const BucketRules* const cached = rules_.find(call.request.bucket);
  if (cached == nullptr) return std::nullopt;
  BucketRules rules = *cached;
  if (!call.request.key.empty() && rules.ask_for_tags(*call.who)) return std::nullopt;
  if (!rules.check_call(context_, *call.who, call)) return std::nullopt;
  return read_by_rules(call, authentication, source, rules);
}

}  // namespace keelson::api::s3
