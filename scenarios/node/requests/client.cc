// Tested by tests/scenarios/node/requests/requests_test.cc.
#include "scenarios/node/requests/client.h"

#include "core/dynamodb/store/receipts.h"
#include "core/kv/tokens.h"
#include "core/runtime/task_group.h"
#include "scenarios/node/requests/operations.h"
#include "scenarios/node/tours/encoding.h"

namespace keelson::scenarios::requests {

namespace {

using std::chrono::milliseconds;
using tours::Style;

constexpr int kSendingsMax = 14;
constexpr int kReadsInDoubtMax = 8;
constexpr std::size_t kRepeatableMax = 6;
// Operations of at least this weight are in every mix.
constexpr std::uint32_t kBasicWeight = 10;

struct Subject {
  Text services;
  Operations (*operations)();
};

constexpr Subject kSubjects[] = {
    {"*", caller_operations},        {"s3", bucket_operations},      {"s3", object_operations},
    {"s3", upload_operations},       {"s3", listing_operations},     {"s3", rule_operations},
    {"dynamodb", table_operations},  {"dynamodb", write_operations}, {"dynamodb", read_operations},
    {"dynamodb", stream_operations}, {"sqs*", queue_operations},     {"sqs*", message_operations},
    {"*sns", topic_operations}};

void name_bucket_in_host(Request& request) {
  if (request.path == "/" || request.style == Style::presigned) return;
  const std::size_t end = std::min(request.path.find('/', 1), request.path.size());
  add(request.headers, {{"Host", concat({request.path.substr(1, end - 1), ".", kBucketDomain})}});
  request.path = either(request.path.substr(end), "/");
}

// Any other write may change who may send a request, or which table or queues it reaches.
bool changes_only_data(const Request& request) {
  return is_like(request.action, "*Item*") || is_like(request.action, "*Execute*") ||
         is_like(request.action, "*Message*") || is_like(request.action, "Publish*");
}

// The others read in one step and write in another, or were drawn to fit the account as it was.
bool takes_effect_at_once(const Request& request) {
  return !is_like(request.action, "*Batch*") && request.action != "ReceiveMessage" &&
         !request.body.starts_with("<Delete>") && !is_like(request.body, "*RedrivePolicy*") &&
         get(request.headers, "x-amz-copy-source").empty();
}

// Subscriptions and most settings of a bucket bind only the requests that begin later. An item was
// drawn to fit its table's keys.
bool may_overtake(const Request& rival, const Request& held) {
  if (held.action == "Publish") return changes_only_data(rival);
  if (rival.action == "CreateTable") return held.action == rival.action;
  if (!is_like(held.path, "/*/*") || is_like(rival.path, "/*/*")) return true;
  if (rival.parameters.empty()) return rival.method == "DELETE";
  return is_among(rival.parameters[0].name, "versioning|object-lock|delete");
}

// A batch that is repeated reports only what it has consumed and changed itself.
Fields lasting_part(const Request& request, Fields leaves) {
  std::erase_if(leaves, [&](const auto& leaf) {
    return is_like(leaf.first, "*/RequestId") ||
           (request.action == "BatchWriteItem" && !is_like(leaf.first, "/UnprocessedItems*"));
  });
  return leaves;
}

// The ways in which SDKs name a call and count its attempts. libcurl repeats one unchanged.
struct SdkHeaders {
  const char* id;
  const char* attempt;
  const char* first;
  const char* retry;
  bool repeats_ids = false;  // A second call has the same id, as after a fork or with fixed ids.
};
constexpr SdkHeaders kSdkHeaders[] = {
    {"amz-sdk-invocation-id", "amz-sdk-request", "attempt=1", "attempt=2", true},
    {"amz-sdk-invocation-id", "amz-sdk-request", "attempt=1", "attempt=2; max=3"},
    {"amz-sdk-invocation-id", "amz-sdk-request", "", ""},
    {"aws-sdk-invocation-id", "aws-sdk-retry", "0/0", "1/50"},
    {"aws-sdk-invocation-id", "aws-sdk-retry", "0/0", "0/0"},
    {"amz-sdk-invocation-id", "amz-sdk-retry", "0/0/500", "1/25/495"}};

}  // namespace

Client::Client(sim::World& world, Report& report, const TourOptions& options, Env& env,
               sim::Machine& machine, const bool& is_stopping, bool is_calm)
    : world_(world),
      report_(report),
      options_(options),
      env_(env),
      machine_(machine),
      is_stopping_(is_stopping),
      is_calm_(is_calm),
      chance_(world.choices().stream(concat({"requests/", machine.name(), "/op"}))) {
  reconnect();
  draw_mix();
}

// Each run leaves some operations out and stresses others, so that rare states last.
void Client::draw_mix() {
  services_ = pick<Text>(chance_, {"s3", "s3", "s3", "dynamodb", "dynamodb", "sqs", "sqs|sns"});
  has_other_callers_ = chance_.chance(600'000) && has_keys();
  Dice dice(chance_.choose(UINT32_MAX));
  const int given = (is_calm_ ? Operation::kCalm | Operation::kStartsJob : 0) |
                    (has_other_callers_ ? Operation::kKeys | Operation::kSetsPolicy : 0);
  for (const auto& subject : kSubjects) {
    if (!is_like(services_, subject.services)) continue;
    for (const Operation& each : subject.operations()) {
      const std::int64_t factor = dice.number(each.weight < kBasicWeight ? "0|1|1|3" : "1|1|2");
      if ((each.needs & ~given) != 0) continue;
      operations_.insert(operations_.end(), each.weight * factor, &each);
      if ((each.needs & Operation::kSetsPolicy) != 0) policy_setters_.push_back(each.run);
    }
  }
}

void Client::step() {
  chance_.begin_item();
  const std::uint64_t seed = chance_.choose(UINT32_MAX);
  // A calm client lists all tables and users, so it cannot begin again.
  if (seed == 0 || (is_calm_ && is_lost_ && !account_.prefix.empty())) return;
  if (is_lost_ || reads_in_doubt_ >= kReadsInDoubtMax) open_account();
  if (seed % 16 == 0) repeat_writes();
  if (std::exchange(steps_ahead_, std::max(steps_ahead_ - 1, 0)) > 0) return;
  std::vector<Question> questions;
  if (has_other_callers_ && aiming_.chance(700'000)) account_.questions = &questions;
  const std::int64_t operation = run_operation(seed);
  account_.questions = nullptr;
  if (if_written_) if_written_->questions = nullptr;
  // No policy can name the dead-letter queue of a subscription that has none.
  std::erase_if(questions, [](const Question& each) { return each.resource.ends_with(':'); });
  // An operation's rare permissions get as many policies as its usual ones.
  for (Question& each : questions) {
    if (!aimed_.insert(decimal(operation) + each.action).second && !aiming_.chance(20'000))
      continue;
    std::swap(each, questions.front());
    aims_ = questions;
    return run_under_aimed_policy(seed);
  }
}

// A drawn policy seldom names just the permission that an operation needs. So this sets a policy
// about the questions that the model has asked, and draws the same operation again.
void Client::run_under_aimed_policy(std::uint64_t seed) {
  const std::size_t callers = account_.callers.size();
  act_as_root();
  (dice_->one_in(3) ? policy_setters_.back() : policy_setters_.front())(*this);
  aims_.clear();
  std::optional<Caller> session;
  // The session may do little else, so later steps do not use it.
  if (account_.callers.size() > callers) session = account_.callers.back();
  if (session) account_.callers.pop_back();
  run_operation(seed, session);
  steps_ahead_ = 2;
}

// Returns a number that stands for the kind of operation.
std::int64_t Client::run_operation(std::uint64_t seed, const std::optional<Caller>& caller) {
  if (hold_ != nullptr) sender_->keep_to(lagging_.chance(200'000) ? 2 : 1);
  dice_ = std::make_unique<Dice>(seed_ = seed);
  operation_ = operations_[dice_->below(operations_.size())];
  draw_caller();
  if (caller) caller_ = *caller;
  operation_->run(*this);
  set_job_holds(JobHolds::Mode::some);  // A refused request has started no job.
  return std::ranges::find(operations_, operation_) - operations_.begin();
}

// May let other operations run between the reads of this write and its first batch. It must then
// act as if it had come after them. Returns nothing if the write has yet to be made.
std::optional<tours::Answer> Client::send_overtaken(const Request& request) {
  if (hold_ == nullptr || hold_->write || has_other_callers_ || operation_->needs != 0) return {};
  if (std::ranges::count(rivals_, operation_) == 0) rivals_.push_back(operation_);
  const bool is_drawn = lagging_.chance(operation_->weight < kBasicWeight ? 800'000 : 300'000);
  if (!is_drawn || !takes_effect_at_once(request)) return {};
  *hold_ = {.write = request};
  sender_->keep_to(2);
  std::optional<tours::Answer> answer;
  TaskGroup fibers(env_.scheduler);
  fibers.spawn("overtaken", [&] { answer = sender_->send(signed_by_caller(request)); });
  // The batch may be a job's, so a write that needs none gets the time to end.
  while (!answer && !hold_->has_batch) env_.scheduler.sleep_for(milliseconds(15));
  sender_->keep_to(1);
  const sim::TrueTime began = world_.now();
  if (!answer) run_rivals();
  is_lost_ |= world_.now() - began > milliseconds(1500);  // The write may run out of time.
  hold_->write.reset();
  if (answer) return {};
  while (!answer) env_.scheduler.sleep_for(milliseconds(2));
  report_.count("drawn writes overtaken");
  // A refusal may rest on any state in between.
  return answer->status / 100 == 4 ? std::nullopt : answer;
}

// With the same seed, another operation mostly draws the same resource and key.
void Client::run_rivals() {
  std::unique_ptr<Dice> own = std::move(dice_);
  for (auto left = 1 + lagging_.choose(3); left > 0; --left, ++steps_ahead_) {
    dice_ = std::make_unique<Dice>(seed_ + lagging_.rarely(300'000, 1000));
    dice_->below(operations_.size());
    (lagging_.chance(300'000) ? operation_ : rivals_[lagging_.choose(rivals_.size())])->run(*this);
  }
  dice_ = std::move(own);
  repeatable_.clear();
}

// A write that is still on its way can only reach the old names.
void Client::open_account() {
  account_ = {};
  account_.prefix = concat({tours::kTourPrefix, "-", machine_.name(), "-", decimal(++texts_), "-"});
  account_.now = env_.clock.wall_ms() / 1000;
  if_written_.reset();
  repeatable_.clear();
  reads_in_doubt_ = 0;
  is_lost_ = false;
  sender_->watch_clocks_anew();
}

void Client::draw_caller() {
  Dice& dice = *dice_;
  caller_ = {};
  headers_of_caller_.clear();
  if (!has_other_callers_) return;
  add(headers_of_caller_,
      {{"referer", dice.maybe(2, "page|Page|other")}, {"user-agent", dice.maybe(2, "2|-2|2.5")}});
  const std::vector<Caller>& known = account_.callers;
  if (dice.one_in(services_ == "s3" ? 7 : 20)) {
    caller_.kind = Caller::Kind::anonymous;
  } else if (!known.empty() && dice.one_in(2)) {
    const std::size_t latest =
        dice.one_in(5) ? known.size() : std::min<std::size_t>(known.size(), 3);
    caller_ = known[known.size() - 1 - dice.below(latest)];
    if (dice.one_in(30))
      caller_.mistake = dice.one_in(2) ? Caller::Mistake::secret : Caller::Mistake::token;
  }
}

Request Client::signed_by_caller(Request request) const {
  request.keys = caller_.keys;
  if (request.keys && caller_.mistake == Caller::Mistake::secret) request.keys->secret_key += "x";
  const std::string token = caller_.token + when(caller_.mistake == Caller::Mistake::token, "x");
  add(request.style == Style::presigned ? request.parameters : request.headers,
      {{"X-Amz-Security-Token", token}});
  if (request.style != Style::presigned) return request;
  for (HttpField& field : std::exchange(request.headers, {}))
    (field.name.starts_with("x-amz-") ? request.parameters : request.headers)
        .push_back(std::move(field));
  return request;
}

bool Client::read_lagging(Request request, const Model& model, Duration lag) {
  const sim::TrueTime begun = world_.now();
  lag_ends_ = begun + lag;
  const bool is_done = read(std::move(request), model);
  lag_ends_ = {};
  // The model's time stands still, so it cannot say what has become visible during a long wait.
  if (is_calm_ && world_.now() - begun > std::chrono::seconds(1)) is_lost_ = true;
  return is_done && !is_lost_;
}

bool Client::send(Request request, const Model& model, bool writes) {
  const bool is_in_doubt = if_written_.has_value();
  if (is_lost_ || report_.failed() || (writes && is_in_doubt)) return false;
  if (admits_ && !(writes && admits_(request))) return false;
  if (writes && hold_ != nullptr && hold_->write && !may_overtake(request, *hold_->write))
    return false;
  if (writes && !changes_only_data(request)) repeatable_.clear();
  // SDKs presign the checksum of an empty body whatever will be sent, so the node ignores that one.
  if (request.style == Style::presigned && request.method == "PUT" && request.body.empty())
    request.style = Style::plain;
  if (caller_.kind == Caller::Kind::anonymous) request.style = Style::anonymous;
  request.headers.insert(request.headers.end(), headers_of_caller_.begin(),
                         headers_of_caller_.end());
  Request sent = signed_by_caller(request);
  if (is_calm_ && sent.service == Service::s3 && dice_->one_in(6)) name_bucket_in_host(sent);
  if (dice_->one_in(30) && !(writes && is_calm_)) {
    // A malformed write that is refused must change nothing. The model cannot follow any other.
    const tours::Answer answer = sender_->send_variant(sent);
    is_lost_ = writes && (answer.kind == tours::Answer::Kind::unknown || answer.status < 400);
    if (is_lost_) return false;
  }
  std::optional<tours::Answer> overtaken = writes ? send_overtaken(request) : std::nullopt;
  // The write in doubt may take effect in the middle of one read, but not of two.
  bool may_be_torn = is_in_doubt;
  for (int sending = 1; sending <= kSendingsMax; ++sending) {
    if (is_stopping_ || is_lost_) return false;
    tours::Answer answer = overtaken ? *std::exchange(overtaken, {}) : sender_->send(sent);
    // A slow copy is refused in the body of a 200.
    if (is_calm_ && answer.status == 200 && !get(request.headers, "x-amz-copy-source").empty())
      answer.kind = tours::Answer::Kind::final;
    if (answer.kind == tours::Answer::Kind::unknown && is_calm_) break;
    if (answer.kind == tours::Answer::Kind::unknown && writes) {
      doubt(request, model);
      return false;
    }
    if (answer.kind == tours::Answer::Kind::final) {
      const std::string objection = check(request, model, answer);
      if (writes && answer.status < 400) ++writes_served_;
      if (objection.empty()) return answer.status < 400 && !is_in_doubt && !is_lost_;
      if (std::exchange(may_be_torn, false)) continue;
      if (world_.now() < lag_ends_) {
        env_.scheduler.sleep_for(milliseconds(100));
        sending = 0;
        continue;
      }
      fail(request, objection);
      return false;
    }
    env_.scheduler.sleep_for(milliseconds(20) * sending);
  }
  if (is_calm_) fail(request, "a cluster without faults should serve it");
  return false;
}

void Client::write_once(Request request, const Model& model) {
  const bool is_repeated_now = dice_->one_in(8);
  if (!is_repeated_now && !do_shards_move()) return (void)write(request, model);
  const SdkHeaders& sdk = kSdkHeaders[++invocations_ % std::ssize(kSdkHeaders)];
  add(request.headers, {{sdk.id, name(decimal(invocations_))}});
  Request first = request;
  add(first.headers, {{sdk.attempt, sdk.first}});
  if (!write(first, model)) return;
  if (sdk.repeats_ids && is_calm_) {
    report_.reached("requests: two calls had the same id");
    return (void)write(first, model);
  }
  // Beyond the ring, a client's retry may act again.
  if (KnobSource::wants_small(kv::kTokensRemembered.name)) return;
  add(request.headers, {{sdk.attempt, sdk.retry}});
  if (caller_.kind == Caller::Kind::anonymous) request.style = Style::anonymous;
  request.headers.insert(request.headers.end(), headers_of_caller_.begin(),
                         headers_of_caller_.end());
  AnsweredWrite answered{signed_by_caller(request), lasting_part(request, seen_)};
  if (is_repeated_now) repeat(answered);
  if (!do_shards_move()) return;
  if (repeatable_.size() == kRepeatableMax) repeatable_.erase(repeatable_.begin());
  repeatable_.push_back(std::move(answered));
}

void Client::repeat_writes() {
  for (const AnsweredWrite& write : repeatable_) repeat(write);
}

// The account stays as it is, so a later read shows a repetition that has acted.
void Client::repeat(const AnsweredWrite& write) {
  if (is_lost_ || is_stopping_ || report_.failed()) return;
  const tours::Answer answer = sender_->send(write.request);
  if (answer.status == 500 && answer.body.find("answer is no longer kept") != Bytes::npos &&
      KnobSource::wants_small(api::dynamodb::kAnswersBudget.name)) {
    return report_.reached("requests: the answer to a retry was gone");
  }
  if (answer.kind != tours::Answer::Kind::final) {
    if (is_calm_) return fail(write.request, "a cluster without faults should serve it");
    // It may arrive when its table or queue has been replaced.
    is_lost_ = answer.kind == tours::Answer::Kind::unknown;
    return;
  }
  report_.count("drawn writes repeated");
  const std::string objection =
      difference(write.answer, lasting_part(write.request, leaves_of(write.request, answer)));
  if (!objection.empty()) fail(write.request, "repeated, " + objection);
}

void Client::doubt(const Request& request, const Model& model) {
  report_.reached("requests: a write had an unknown outcome");
  Prediction must(if_written_.emplace(account_), caller_, request, nullptr);
  if (!must.is_refused()) model(must);
  is_lost_ = must.is_lost;
}

std::string Client::check(const Request& request, const Model& model, const tours::Answer& answer) {
  seen_ = leaves_of(request, answer);
  const auto objection_of = [&](Account& account) {
    Prediction must(account, caller_, request, &seen_);
    must.may_lack_cors_rules = !is_calm_;
    if (!must.is_refused()) model(must);
    // The model always knows whether a request is refused. A slow copy says that in its body.
    const bool is_refusal = answer.status >= 400 || answer.body.find("<Error>") != Bytes::npos;
    is_lost_ |= must.is_lost && (must.is_refused() ? is_refusal : answer.status < 400);
    return is_lost_ ? "" : must.objection_to(answer);
  };
  report_.count(answer.status < 400 ? "drawn requests served" : "drawn requests refused");
  std::string objection = objection_of(account_);
  if (!if_written_) return objection;
  Account& written = *if_written_;
  report_.reached("requests: a read was checked against both outcomes of a write");
  ++reads_in_doubt_;
  if (!objection_of(written).empty() || objection.empty()) return objection;
  report_.count("unknown outcomes that a read has settled");
  account_ = std::move(written);
  if_written_.reset();
  reads_in_doubt_ = 0;
  return "";
}

void Client::fail(const Request& request, const std::string& objection) {
  is_lost_ = true;
  if (!is_calm_ && sender_->have_clocks_strayed(request))
    return report_.count("drawn requests that a wrong clock has excused");
  const std::string who = caller_.kind == Caller::Kind::anonymous
                              ? "an unsigned caller"
                              : when(!caller_.token.empty(), "a session of ") +
                                    (caller_.user.empty() ? "root" : "the user " + caller_.user);
  report_.fail(
      "requests", either(request.action, request.method),
      concat({"for ", who, ", ", objection.substr(0, 400), ": ", sender_->last_exchange()}),
      world_.now());
}

void Client::wait_for_jobs(int rounds) {
  set_job_holds(JobHolds::Mode::none);
  env_.scheduler.sleep_for(kJobInterval * rounds + kJobInterval / 2);
}

void Client::leap(std::int64_t seconds) {
  if (!may_leap_) return;
  repeatable_.clear();
  wait_for_jobs(0);
  hold_jobs();
  world_.trace().remark(concat({"all clocks leap by ", decimal(seconds), " s"}));
  for (const auto& machine : world_.machines()) machine->clock().step_wall(seconds * 1000);
  leapt_at_ = world_.now();
  const std::int64_t day = account_.now / kDay;
  account_.now += seconds;
  expire_messages(account_);
  forget_completions(account_);
  expire_items(*this);
  constexpr int kRounds = 6;  // Streams are trimmed in every fifth round.
  account_.now / kDay == day ? wait_for_jobs(kRounds) : await_lifecycle(*this, "*", kRounds);
  report_.reached("requests: all clocks leapt");
}

}  // namespace keelson::scenarios::requests
