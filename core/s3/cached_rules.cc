// The adapter's path for requests that are judged by cached rules. No refusal rests on the cache
// alone: the rules are read for it, or confirmed. Tested by tests/core/s3/cached_rules_test.cc.
#include <utility>

#include "core/s3/access/rule_guard.h"
#include "core/s3/s3_adapter.h"

namespace keelson::api::s3 {

namespace {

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
