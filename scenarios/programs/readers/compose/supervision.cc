// Tested by tests/scenarios/compose/test_containers.py.
#include "scenarios/programs/readers/compose/supervision.h"

#include <algorithm>

#include "scenarios/programs/readers/compose/values.h"

namespace keelson::compose {

namespace {

using namespace std::chrono_literals;
using Condition = programs::Dependency::Condition;
using programs::Restart;

Result<Duration> time_setting(const Node& given, std::optional<Duration> of_image,
                              Duration otherwise) {
  TRY(const Duration time, as_duration(given));
  if (time > 0s && time < 1ms) return refusal(given, "must be at least 1ms");
  return time > 0s ? time : of_image.value_or(otherwise);
}

// Returns the program and its arguments. Empty: there is no check.
Words check_words(const Replica& replica) {
  const Node& given = replica.service["healthcheck"];
  Words test = texts_of(given["test"]);
  if (test.empty()) test = replica.image.config.health.test;
  if (test.size() < 2 || test[0] == "NONE" || given["disable"].text == "true") return {};
  Words words;
  if (test[0] == "CMD-SHELL") {
    words =
        replica.image.config.shell.empty() ? Words{"/bin/sh", "-c"} : replica.image.config.shell;
  }
  words.insert(words.end(), test.begin() + 1, test.end());
  return words;
}

Result<void> set_health_check(Replica& replica) {
  programs::Service& service = replica.host.services.front();
  if (const Node& port = replica.service["x-keelson"]["ready"]; !port.is_null()) {
    const Result<std::uint32_t> number = as_count(port);
    if (!number || *number < 1 || *number > UINT16_MAX) return refusal(port, "must be a TCP port");
    service.check.emplace().port = static_cast<std::uint16_t>(*number);
    return {};
  }
  const Words words = check_words(replica);
  if (words.empty()) return {};
  const Node& given = replica.service["healthcheck"];
  const images::HealthSettings& of_image = replica.image.config.health;
  programs::HealthCheck check{.command = programs::command_on(replica.host, words)};
  TRY(check.interval, time_setting(given["interval"], of_image.interval, 30s));
  TRY(check.timeout, time_setting(given["timeout"], of_image.timeout, 30s));
  TRY(check.start_period, time_setting(given["start_period"], of_image.start_period, 0s));
  TRY(const Duration start_interval, time_setting(given["start_interval"], {}, 5s));
  TRY(check.retries, as_count(given["retries"]));
  if (check.retries == 0) check.retries = of_image.retries.value_or(3);
  // Files rely on this delay: a check may also pass during an image's initialization.
  check.first_delay =
      check.start_period > 0s ? std::min(start_interval, check.interval) : check.interval;
  service.check = std::move(check);
  return {};
}

Result<Restart> restart_policy(const Node& service) {
  const Node& condition = service["deploy"]["restart_policy"]["condition"];
  const Node& policy = condition.is_null() ? service["restart"] : condition;
  const std::string word = split_at(policy.text, ':')[0];
  if (word.empty() || word == "no" || word == "none" || word == "false") return Restart::never;
  if (word == "always" || word == "unless-stopped" || word == "any") return Restart::always;
  if (word == "on-failure") return Restart::on_failure;
  return refusal(policy, "must be no, always, on-failure or unless-stopped");
}

bool declares_tcp_port(const Node& service) {
  const auto is_tcp = [](const Node& port) {
    const std::string protocol = in_lower_case(port.is_map() ? port["protocol"].text : port.text);
    return !protocol.ends_with("udp") && !protocol.ends_with("sctp");
  };
  return std::ranges::any_of(service["ports"].items, is_tcp) ||
         std::ranges::any_of(service["expose"].items, is_tcp);
}

Result<void> add_dependency(const Node& entry, Replica& waiting, Replica& awaited) {
  programs::Service& service = awaited.host.services.front();
  const std::string& word = entry["condition"].text;
  Condition condition = Condition::started;
  if (word == "service_healthy") {
    if (!service.check && entry["required"].text == "false") return {};
    if (!service.check) return refusal(entry, "has no health check, so it cannot become healthy");
    condition = Condition::healthy;
  } else if (word == "service_completed_successfully") {
    condition = Condition::completed;
    service.once = true;
    if (service.restart == Restart::always) service.restart = Restart::on_failure;
    awaited.host.has_faults = false;  // It has ended when the storm begins.
  }
  waiting.host.services.front().after.push_back(
      {.machine = awaited.host.name, .condition = condition});
  return {};
}

// Returns how long the check may fail before Compose calls its container unhealthy.
Duration patience_of(const programs::HealthCheck& check) {
  constexpr Duration kLongest = 1h;
  const std::int64_t tries = std::min<std::int64_t>(check.retries, kLongest / check.interval) + 1;
  return std::min(kLongest, check.start_period + tries * check.interval);
}

bool is_awaited_as_healthy(const programs::Host& host, const Replicas& replicas) {
  return std::ranges::any_of(replicas, [&](const Replica& other) {
    return std::ranges::any_of(other.host.services.front().after, [&](const auto& dependency) {
      return dependency.machine == host.name && dependency.condition == Condition::healthy;
    });
  });
}

}  // namespace

Result<void> set_supervision(Replicas& replicas) {
  for (Replica& replica : replicas) {
    programs::Service& service = replica.host.services.front();
    TRY(service.restart, restart_policy(replica.service));
    service.may_exit_at_start = service.restart != Restart::never;
    const Node& grace_period = replica.service["stop_grace_period"];
    TRY(const Duration given, as_duration(grace_period));
    service.stop_grace_period = grace_period.is_null() ? 10s : given;
    service.is_server = declares_tcp_port(replica.service);
    TRY(set_health_check(replica));
  }
  for (Replica& waiting : replicas) {
    for (const Node& entry : waiting.service["depends_on"].items) {
      for (Replica& awaited : replicas) {
        if (awaited.service.key == entry.key) TRY(add_dependency(entry, waiting, awaited));
      }
    }
  }
  return {};
}

void allow_time_to_start(const Replicas& replicas, programs::System& system) {
  constexpr Duration kLeast = 2min;
  system.start_within = system.answer_within = kLeast;
  bool are_all_checked = true;
  for (programs::Host& host : system.machines) {
    programs::Service& service = host.services.front();
    are_all_checked &= service.check.has_value() || service.once;
    if (!service.check) continue;
    system.start_within += patience_of(*service.check);
    system.answer_within = std::max(system.answer_within, kLeast + patience_of(*service.check));
    // Compose gives up on an unhealthy container only if another waits for it.
    if (!is_awaited_as_healthy(host, replicas)) service.check->retries = 0;
  }
  // An exit with an error in this time fails the run.
  if (!are_all_checked) system.settle_for = 2s;
  system.stay_up_for = 10s;  // Docker, too, trusts a container that has run this long.
}

}  // namespace keelson::compose
