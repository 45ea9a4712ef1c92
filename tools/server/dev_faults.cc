// Tested by tests/real/aws_faults/test_faults.py.
#include "tools/server/dev_faults.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/aws_faults/replies.h"

namespace keelson::server {

namespace {

aws_faults::Rates rates_of(const std::vector<std::string>& names) {
  aws_faults::Rates rates = {};
  for (std::size_t i = 0; i < rates.size(); ++i) {
    if (names.empty() || std::ranges::count(names, aws_faults::kFaultNames[i]) > 0) {
      rates[i] = aws_faults::usual_rate(static_cast<aws_faults::Fault>(i));
    }
  }
  return rates;
}

}  // namespace

DevFaults::DevFaults(Env& env, const Address& node, std::uint64_t seed,
                     const std::vector<std::string>& faults)
    : env_(env), seed_(seed), layer_(env, {.node = node, .rates = rates_of(faults)}, *this, *this) {
  env_.log.event("aws", fmt::format("faults are on, with --aws-seed {}", seed_));
}

Result<Address> DevFaults::listen(const Address& address, const Address& stands_for) {
  return layer_.listen(env_.network, address, stands_for);
}

std::uint64_t DevFaults::rarely(const aws_faults::Opportunity& opportunity,
                                std::uint32_t per_million, std::uint64_t bound) {
  constexpr std::uint64_t kMillion = 1'000'000;
  const std::uint64_t drawn =
      hash64(fmt::format("{} {}", opportunity.site, ++draws_[opportunity.site]), seed_);
  return drawn % kMillion < per_million ? 1 + drawn / kMillion % (bound - 1) : 0;
}

void DevFaults::on_fault(std::uint64_t number, const aws_faults::Call& call,
                         aws_faults::Fault fault, const std::string& what) {
  log(number, fmt::format("{} {}: {}", aws_faults::name_of(fault), call.label(), what));
}

void DevFaults::on_reply(std::uint64_t number, const aws_faults::Call& call,
                         const api::HttpResponse* reply) {
  if (reply != nullptr && aws_faults::says_unsupported(*reply)) {
    log(number, call.label() + " is not supported as it was called");
  }
}

void DevFaults::on_late_write(std::uint64_t number, const aws_faults::Call& call, int status) {
  log(number, fmt::format("{} is carried out now: {}", call.label(), status));
}

void DevFaults::log(std::uint64_t number, std::string text) {
  std::ranges::replace_if(
      text, [](unsigned char each) { return each < ' '; }, '?');
  env_.log.event("aws", fmt::format("request {}: {}", number, text));
}

}  // namespace keelson::server
