// Tested by tests/real/aws_faults/test_faults.py.
#include "core/aws_faults/exchange.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"

namespace keelson::aws_faults {

using namespace std::chrono_literals;

std::size_t Dice::roll(std::size_t sides) {
  CHECK(sides > 0);
  const std::size_t side = number_ % sides;
  if (number_ != 0) number_ = hash64("", number_);
  return side;
}

std::size_t Dice::fewer(std::size_t least, std::size_t count) {
  CHECK(least < count);
  const std::size_t kind = roll(3);
  if (kind == 0) return count - 1;
  return kind == 1 ? least : least + roll(count - least);
}

std::vector<bool> Dice::pick(std::size_t count, std::size_t most, bool only_last) {
  CHECK(most > 0 && most <= count);
  std::vector<bool> picked(count, false);
  const std::size_t wanted = 1 + roll(most);
  for (std::size_t done = 0; done < wanted; ++done) {
    std::size_t at = count - 1 - (only_last ? done : roll(count));
    while (picked[at]) at = (at + count - 1) % count;
    picked[at] = true;
  }
  return picked;
}

// The faults that suit every request are rarer, because only one fault strikes a request.
std::uint32_t usual_rate(Fault fault) {
  switch (fault) {
    case Fault::outage:
      return 10'000;
    case Fault::refused:
    case Fault::slow:
      return 40'000;
    case Fault::late:
    case Fault::stalled_body:
      return 120'000;
    case Fault::unconfirmed:
      return 180'000;
    default:
      return 300'000;
  }
}

std::optional<Dice> Sites::draw(const Opportunity& opportunity) {
  constexpr std::uint64_t kVisitsToHalve = 4;
  constexpr std::uint64_t kDivisorMax = 20;
  constexpr std::uint64_t kDivisorOfResources = 4;
  const Fault fault = opportunity.fault;
  CHECK(is_enabled(fault));
  std::uint64_t divisor = std::min(1 + visits_[opportunity.site]++ / kVisitsToHalve, kDivisorMax);
  // These mostly come from a test's fixtures, whose failures would hide those of the program.
  if (opportunity.call.creates_or_deletes_resource() && fault != Fault::not_ready) {
    divisor *= kDivisorOfResources;
  }
  // The least is not 0, so that a replay can strike at any visit.
  const auto rate = std::max<std::uint64_t>(rates_[index_of(fault)] / divisor, 1);
  const bool is_extended =
      fault == Fault::refused || fault == Fault::outage || fault == Fault::short_page;
  const std::uint64_t bound = 1 + Dice::kFirstExtended * (is_extended ? 2 : 1);
  const std::uint64_t drawn = draws_.rarely(opportunity, static_cast<std::uint32_t>(rate), bound);
  return drawn == 0 ? std::nullopt : std::optional(Dice(drawn - 1));
}

// Short delays make races, and long ones make timeouts.
Duration Delays::draw(Dice& dice) const {
  constexpr Duration kDelays[] = {1s, 20ms, 100ms, 300ms, 1s, 3s, 3s, 10s, 30s, 60s};
  return std::min(kDelays[dice.roll(std::size(kDelays))], longest);
}

void Delays::wait_unseen(Duration span) const {
  const Instant end = now() + span;
  while (!is_over(end)) env_.scheduler.sleep_until(std::min(end, now() + 100ms));
}

Exchange::Exchange(std::uint64_t its_number, const Call& its_call, Connection& its_connection,
                   Sites* sites, Journal& journal)
    : number(its_number),
      call(its_call),
      connection(its_connection),
      sites_(sites),
      journal_(journal) {
  journal_.on_request(number, call);
}

Exchange::~Exchange() {
  if (!has_ended_) end(nullptr);
}

bool Exchange::may_meet(Fault fault) const {
  return sites_ != nullptr && !is_struck_ && sites_->is_enabled(fault) && !sites_->is_calm();
}

std::optional<Dice> Exchange::draw(Fault fault, std::string_view variant) {
  constexpr const char* kServiceNames[] = {"s3", "dynamodb", "sqs", "sns"};
  CHECK(call.service != Service::other);
  if (!may_meet(fault)) return std::nullopt;
  std::string site = std::string(name_of(fault)) + "/" +
                     kServiceNames[static_cast<std::size_t>(call.service)] + "/" +
                     api::percent_encode(call.operation) + (call.is_conditional ? "-if" : "") +
                     std::string(variant);
  return sites_->draw({std::move(site), fault, call, number, first_try});
}

void Exchange::strike(Fault fault, const std::string& what) {
  CHECK(!is_struck_);
  is_struck_ = true;
  journal_.on_fault(number, call, fault, what);
}

void Exchange::end(const api::HttpResponse* reply) {
  CHECK(!has_ended_);
  has_ended_ = true;
  journal_.on_reply(number, call, reply);
}

std::string say_share(std::size_t part, std::size_t whole) {
  return std::to_string(part) + " of " + std::to_string(whole);
}

std::string say_delay(Duration span) {
  if (span >= 1s && span % 1s == 0s) return std::to_string(span / 1s) + " s";
  return std::to_string(span / 1ms) + " ms";
}

}  // namespace keelson::aws_faults
