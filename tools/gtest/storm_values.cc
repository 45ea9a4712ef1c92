// Tested by tests/tools/gtest/test_cluster.py.
#include "tools/gtest/storm_values.h"

#include <rapidcheck.h>

#include <algorithm>
#include <cctype>
#include <set>

#include "scenarios/base/property/fault_plans.h"
#include "scenarios/base/property/workloads.h"
#include "sim/stream_table.h"
#include "tools/gtest/simulation.h"

namespace keelson::gtest {

namespace {

struct NamedRequest : scenarios::Request<AnyOperation> {
  std::string client_name;
};

void showValue(const NamedRequest& request, std::ostream& out) {
  out << scenarios::say(request.at) << " " << request.client_name << ": ";
  rc::show(request.operation, out);
}

std::string kind_of(const AnyOperation& operation) {
  const std::string text = operation.kind(operation.value.get());
  const auto is_of_word = [](char each) {
    return std::isalnum(each & 0xff) != 0 || each == '_' || each == '-';
  };
  const auto begin = std::ranges::find_if(text, is_of_word);
  return {begin, std::find_if_not(begin, text.end(), is_of_word)};
}

// Returns none if the generator has so many that they are rather values. The samples are the same
// in every seed, so a stored choice keeps its meaning.
std::vector<std::string> kinds_of(const rc::Gen<AnyOperation>& operations) {
  constexpr int kSamples = 64;
  constexpr std::size_t kKindsMost = 8;
  std::set<std::string> kinds;
  rc::Random random;
  try {
    for (int sample = 0; sample < kSamples && kinds.size() <= kKindsMost; ++sample)
      kinds.insert(kind_of(operations(random.split(), rc::kNominalSize).value()));
  } catch (const rc::GenerationFailure&) {
    return {};
  }
  if (kinds.size() > kKindsMost) return {};
  return {kinds.begin(), kinds.end()};
}

// Operations that undo each other keep a system near its first state, as pushes and pops do.
std::set<std::string> draw_left_out_kinds(sim::ChoiceStream& stream,
                                          const rc::Gen<AnyOperation>& operations) {
  std::set<std::string> left_out;
  if (!stream.chance(250'000)) return left_out;
  const std::vector<std::string> kinds = kinds_of(operations);
  if (kinds.size() < 2) return left_out;
  const std::uint64_t mask = 1 + stream.choose((1U << kinds.size()) - 2);
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    if ((mask >> i & 1) != 0) left_out.insert(kinds[i]);
  }
  return left_out;
}

}  // namespace

AnyOperation::AnyOperation(const void* owned, void (*destroy)(const void* value), Show how_to_show,
                           Show how_to_sort)
    : value(owned, destroy), show(how_to_show), kind(how_to_sort) {}

void showValue(const AnyOperation& operation, std::ostream& out) {
  out << operation.show(operation.value.get());
}

std::vector<scenarios::OwnOperation> generate_operations(scenarios::RunContext& context,
                                                         rc::Gen<AnyOperation> operations,
                                                         const std::vector<std::string>& clients,
                                                         Duration span, std::size_t most) {
  const std::set<std::string> left_out = draw_left_out_kinds(
      context.choices.stream(stream_name(sim::StreamKind::left_out_kinds, clients.front())),
      operations);
  scenarios::WorkloadBounds bounds{
      .clients = clients.size(), .span = span, .are_runs_slow = !replays_file_of_0_8()};
  if (!replays_file_up_to_0_11()) bounds.requests_most = most;
  // A list hands its own size to its elements, but their values should not depend on `most`.
  const auto lists = rc::gen::withSize([operations = std::move(operations), bounds](int size) {
    return scenarios::workloads(
        replays_file_up_to_0_11() ? operations : rc::gen::resize(size, operations), bounds);
  });
  const auto add_names = [clients,
                          left_out](const std::vector<scenarios::Request<AnyOperation>>& drawn) {
    std::vector<NamedRequest> named;
    named.reserve(drawn.size());
    for (const auto& each : drawn) {
      if (left_out.empty() || !left_out.contains(kind_of(each.operation)))
        named.push_back({each, clients[each.client]});
    }
    return named;
  };
  const auto requests = *rc::gen::map(lists, add_names).as("the operations");
  std::vector<scenarios::OwnOperation> all;
  all.reserve(requests.size());
  for (const auto& each : requests)
    all.push_back({each.at, each.client, each.operation.value, each.operation.show});
  return all;
}

std::function<scenarios::FaultPlan(std::size_t nodes, const scenarios::PlanBounds& bounds)>
plans_of_stored_run() {
  if (!replays_file_of_0_8()) return {};
  return [](std::size_t nodes, const scenarios::PlanBounds& bounds) {
    return *scenarios::fault_plans(nodes, bounds).as("the faults");
  };
}

}  // namespace keelson::gtest
