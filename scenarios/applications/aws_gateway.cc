// Tested by tests/tools/gtest/test_applications.py.
#include "scenarios/applications/aws_gateway.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/check.h"
#include "core/base/text.h"
#include "scenarios/base/nearest_names.h"
#include "scenarios/base/test_events.h"
#include "scenarios/node/storms/storm.h"

namespace keelson::scenarios {

namespace {

constexpr std::string_view kAwsPrefix = "aws_";
constexpr const char* kGatewayMachine = "aws";

std::string plain_name(const std::string& given) {
  return to_lower(without_margins(given));
}

bool is_of_aws(const std::string& given) {
  return plain_name(given).starts_with(kAwsPrefix);
}

// Returns the names of a list that begin with the prefix, without it.
std::vector<std::string> aws_names_in(const std::vector<std::string>& list) {
  std::vector<std::string> known = {"aws_faults", "aws_resources"};
  for (const std::string& each : aws_faults::all_fault_names()) known.push_back("aws_" + each);
  std::vector<std::string> names;
  for (const std::string& given : list) {
    if (!is_of_aws(given)) continue;
    if (!std::ranges::contains(known, plain_name(given)))
      misuse(fmt::format("AWS has no fault '{}'; {}", given,
                         say_nearest(plain_name(given), known, {})));
    names.push_back(plain_name(given).substr(kAwsPrefix.size()));
  }
  return names;
}

// A report keeps only views of these texts, and outlives the storm.
std::set<std::string>& names_for_reports() {
  static std::set<std::string> names;
  return names;
}

SimulatedAwsOptions options_of_gateway(Storm& storm, const AwsWishes& wishes,
                                       std::vector<OwnCallSite>& sites) {
  SimulatedAwsOptions options{.machine = kGatewayMachine,
                              .faults = wishes.faults,
                              .is_calm = [&storm] { return !storm.is_raging(); },
                              .spares_resources = !wishes.strikes_resources,
                              .sites = &sites};
  options.layer.s3_domains = {aws_faults::kS3Domain};
  for (std::size_t node = 1; node <= storm.cluster().size(); ++node)
    options.layer.nodes.push_back(Cluster::address(node, kSharedPort));
  return options;
}

}  // namespace

AwsWishes::AwsWishes(const ClusterOptions& options) {
  const std::vector<std::string> with = aws_names_in(options.with);
  const std::vector<std::string> without = aws_names_in(options.without);
  for (const std::string& name : with) {
    if (std::ranges::contains(without, name))
      misuse(fmt::format("'aws_{}' is both wanted and left out", name));
  }
  // An outage can use up the retries of an SDK, so `--aws` leaves it out, too.
  const bool wants_all = std::ranges::contains(with, "faults");
  for (const std::string& name : aws_faults::all_fault_names()) {
    const bool is_named = std::ranges::contains(with, name);
    if (is_named) named.push_back(name);
    if (is_named || (wants_all && name != "outage" && !std::ranges::contains(without, name)))
      faults.push_back(name);
  }
  strikes_resources = std::ranges::contains(with, "resources");
  if (strikes_resources && faults.empty()) misuse("'aws_resources' needs a fault of AWS beside it");
}

// The layer changes requests, and cannot sign them again.
ClusterOptions AwsWishes::rest_of(ClusterOptions options) const {
  std::erase_if(options.with, is_of_aws);
  std::erase_if(options.without, is_of_aws);
  if (faults.empty()) return options;
  if (std::ranges::contains(options.with, "keys", plain_name))
    misuse("AWS's faults need a cluster without credentials, so they do not fit the part 'keys'");
  options.with.emplace_back("shared_port");
  options.without.emplace_back("keys");
  return options;
}

AwsGateway::AwsGateway(Storm& storm, const AwsWishes& wishes, std::vector<OwnCallSite>& sites)
    : report_(storm.context().report),
      wishes_(wishes),
      aws_(storm.context(), options_of_gateway(storm, wishes, sites), names_for_reports()) {}

Address AwsGateway::address() {
  return fmt::format("{}:{}", kGatewayMachine, kAwsPort);
}

void AwsGateway::count_faults(Evidence::Counts& counts) const {
  std::uint64_t total = 0;
  for (const std::string& fault : wishes_.faults) {
    const std::string name = concat({kAwsPrefix, fault});
    const std::uint64_t struck = report_.evidence().faults.at(name);
    if (struck > 0) counts[concat({kCountOfMark, name})] += struck;
    if (std::ranges::contains(wishes_.named, fault))
      counts[concat({kCountOfWantedFault, name})] += struck;
    total += struck;
  }
  if (wishes_.named.empty()) counts[concat({kCountOfWantedFault, "aws_faults"})] += total;
}

}  // namespace keelson::scenarios
