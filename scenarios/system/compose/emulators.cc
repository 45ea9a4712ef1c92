// Tested by tests/scenarios/aws/test_scenario_files.py.
#include "scenarios/system/compose/emulators.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/aws_faults/fault.h"
#include "core/base/number.h"
#include "scenarios/system/compose/localstack_scripts.h"
#include "scenarios/system/compose/values.h"

namespace keelson::compose {

namespace {

// A part of the image's name, and the port on which that emulator listens by default.
constexpr std::pair<std::string_view, std::uint16_t> kEmulators[] = {
    {"localstack", 4566}, {"minio", 9000}, {"dynamodb-local", 8000}, {"elasticmq", 9324}};

Result<void> add_emulator_ports(const Node& name, const Node& service, programs::AwsSettings& aws) {
  const std::string& image = service["image"].text;
  const auto* const emulator = std::ranges::find_if(
      kEmulators, [&](const auto& each) { return image.find(each.first) != std::string::npos; });
  if (emulator == std::end(kEmulators)) {
    return refusal(name, fmt::format("has '{}', whose image is not LocalStack, MinIO, DynamoDB "
                                     "Local or ElasticMQ",
                                     name.text));
  }
  aws.ports.insert(emulator->second);
  for (const char* const key : {"ports", "expose"}) {
    for (const Node& entry : service[key].items) {
      const std::string& text = entry.is_map() ? entry["target"].text : entry.text;
      const std::string target = split_at(text.substr(text.rfind(':') + 1) + "/", '/').front();
      const std::uint16_t port = parse_number<std::uint16_t>(target).value_or(0);
      if (port != 0) aws.ports.insert(port);
      const Words parts = split_at(entry.text, ':');
      const auto published = parse_number<std::uint16_t>(
          parts.size() > 1 ? parts[parts.size() - 2] : entry["published"].text);
      if (published && *published != 0) aws.published_ports.insert(*published);
    }
  }
  return {};
}

void add_emulator_names(const Node& service, programs::AwsSettings& aws) {
  Words names = {service.key, service["container_name"].text, service["hostname"].text};
  for (const Node& network : service["networks"].items) {
    for (const Node& alias : network["aliases"].items) names.push_back(alias.text);
  }
  for (const std::string& name : names) {
    if (!name.empty() && std::ranges::count(aws.aliases, name) == 0) aws.aliases.push_back(name);
  }
}

void drop_references(const std::string& name, Node& service, programs::AwsSettings& aws) {
  if (Node* const dependencies = service.find("depends_on")) dependencies->erase(name);
  for (const Node& link : service["links"].items) {
    const Words parts = split_at(link.text, ':');
    if (parts.size() > 1 && parts[0] == name) aws.aliases.push_back(parts[1]);
  }
}

}  // namespace

Result<std::optional<programs::AwsSettings>> replace_emulators(const Node& names,
                                                               Project& project) {
  using Settings = std::optional<programs::AwsSettings>;
  Node* const services = project.document.find("services");
  if (!names.is_list() || names.items.empty() || services == nullptr) return Settings();
  programs::AwsSettings aws{.faults = aws_faults::all_fault_names()};
  for (const Node& name : names.items) {
    const Node* const service = services->find(name.text);
    if (service == nullptr) {
      return refusal(name, fmt::format("has '{}', which is not a service", name.text));
    }
    TRY(add_emulator_ports(name, *service, aws));
    TRY(add_localstack_scripts(project, *service, aws.initialization));
    add_emulator_names(*service, aws);
    services->erase(name.text);
    for (Node& other : services->items) drop_references(name.text, other, aws);
  }
  return Settings(std::move(aws));
}

}  // namespace keelson::compose
