// Tested by tests/scenarios/aws/test_scenario_files.py.
#include "scenarios/system/toml/aws_keys.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/aws_faults/fault.h"
#include "scenarios/system/toml/host_keys.h"

namespace keelson::programs {

namespace {

constexpr std::string_view kFifoSuffix = ".fifo";

bool is_dns_label_text(std::string_view text, std::string_view more = "") {
  return std::ranges::all_of(text, [more](char each) {
    return (each >= 'a' && each <= 'z') || (each >= '0' && each <= '9') || each == '-' ||
           more.find(each) != std::string_view::npos;
  });
}

void check_queue_or_topic_name(const Keys& keys, std::string_view key, std::string_view name) {
  const std::size_t suffix = name.ends_with(kFifoSuffix) ? kFifoSuffix.size() : 0;
  if (name.size() <= 80 && is_name(name.substr(0, name.size() - suffix))) return;
  keys.refuse(key, fmt::format("has '{}': use up to 80 letters, digits, '-' and '_', and end a "
                               "FIFO name in .fifo",
                               name));
}

void read_buckets_and_queues(const Keys& keys, AwsSettings& aws) {
  for (const std::string& name : keys.texts("buckets")) {
    if (name.size() < 3 || name.size() > 63 || !is_dns_label_text(name, ".")) {
      keys.refuse("buckets",
                  fmt::format("has '{}': use 3 to 63 small letters, digits, '-' and '.'", name));
    }
    if (std::ranges::count(aws.buckets, name) == 0) aws.buckets.push_back(name);
  }
  for (const std::string& name : keys.texts("queues")) {
    check_queue_or_topic_name(keys, "queues", name);
    aws.queues.push_back(name);
  }
}

AwsSettings::Key read_table_key(const Keys& keys, std::string_view key) {
  const std::string text = keys.text(key);
  const std::size_t colon = text.rfind(':');
  AwsSettings::Key read{.name = text.substr(0, colon)};
  if (colon != std::string::npos) read.type = text.substr(colon + 1);
  const bool has_type = read.type == "S" || read.type == "N" || read.type == "B";
  if (keys.has(key) && (read.name.empty() || !has_type)) {
    keys.refuse(key,
                R"(must be a name such as "id", or a name and a type: "id:S", "id:N", "id:B")");
  }
  return read;
}

void read_aws_table(const Keys& keys, AwsSettings& aws) {
  AwsSettings::Table table{.name = keys.text("name"),
                           .partition_key = read_table_key(keys, "partition_key"),
                           .sort_key = read_table_key(keys, "sort_key")};
  std::string plain = table.name;
  std::ranges::replace(plain, '.', '-');
  if (plain.size() < 3 || plain.size() > 255 || !is_name(plain)) {
    keys.refuse("name", "must have 3 to 255 letters, digits, '-', '_' and '.'");
  } else if (std::ranges::count(aws.tables, table.name, &AwsSettings::Table::name) > 0) {
    keys.refuse("name", "is that of another table");
  } else if (keys.has("sort_key") && table.sort_key.name == table.partition_key.name) {
    keys.refuse("sort_key", "must differ from 'partition_key'");
  }
  aws.tables.push_back(std::move(table));
}

void read_aws_topic(const Keys& keys, AwsSettings& aws) {
  AwsSettings::Topic topic{.name = keys.text("name"), .queues = keys.texts("queues")};
  check_queue_or_topic_name(keys, "name", topic.name);
  for (const std::string& queue : topic.queues) {
    if (std::ranges::count(aws.queues, queue) == 0) {
      keys.refuse("queues",
                  fmt::format("has '{}', which is not among the 'queues' of [aws]", queue));
    } else if (queue.ends_with(kFifoSuffix) && !topic.name.ends_with(kFifoSuffix)) {
      keys.refuse("queues",
                  fmt::format("has the FIFO queue '{}', which needs a FIFO topic", queue));
    }
  }
  aws.topics.push_back(std::move(topic));
}

std::set<std::uint16_t> read_local_ports(const Keys& keys) {
  std::set<std::uint16_t> ports;
  const toml::array* const list = keys.node("local_ports")->as_array();
  for (std::size_t i = 0; list != nullptr && i < list->size(); ++i) {
    const std::int64_t port = (*list)[i].value_exact<std::int64_t>().value_or(0);
    ports.insert(port > 0 && port <= UINT16_MAX ? static_cast<std::uint16_t>(port) : 0);
  }
  if (list == nullptr || ports.contains(0))
    keys.refuse("local_ports", "must be a list of ports, such as [4566]");
  return ports;
}

void refuse_names_of_aws(const Keys& file, const Host& host) {
  if (host.name != kAwsMachine && host.address != kAwsAddress &&
      std::ranges::count(host.aliases, std::string(kAwsMachine)) == 0) {
    return;
  }
  file.refuse("aws", fmt::format("needs the name '{}' and the address {}, but '{}' has one of them",
                                 kAwsMachine, kAwsAddress, host.name));
}

}  // namespace

void read_aws(const Keys& file, System& system) {
  if (!file.has("aws")) return;
  const Keys keys = file.one("aws");
  if (!system.aws) system.aws = AwsSettings{.faults = aws_faults::all_fault_names()};
  AwsSettings& aws = *system.aws;
  aws.region = keys.text("region", aws.region);
  if (std::ranges::count(aws.region, '-') < 2 || !is_dns_label_text(aws.region)) {
    keys.refuse("region", "must be a region such as \"eu-west-1\"");
  }
  read_buckets_and_queues(keys, aws);
  for (const Keys& table : keys.each("table")) read_aws_table(table, aws);
  for (const Keys& topic : keys.each("topic")) read_aws_topic(topic, aws);
  aws.faults = keys.words("faults", aws.faults);
  for (const std::string& name : keys.words("without")) std::erase(aws.faults, name);
  aws.longest_delay = keys.time("longest_delay", aws.longest_delay);
  aws.spares_resources = keys.flag("spare_resources", aws.spares_resources);
  if (keys.has("local_ports")) aws.local_ports = read_local_ports(keys);
  if (!keys.texts("replace").empty() && aws.aliases.empty()) {
    keys.refuse("replace", "names services of a Compose file, but there is none");
  }
  for (const Host& host : system.machines) refuse_names_of_aws(file, host);
  for (const Client& client : system.clients) refuse_names_of_aws(file, client.host);
}

}  // namespace keelson::programs
