// Tested by tests/tools/simulate/call_faults_test.cc and tests/tools/gtest/test_cluster.py.
#include "tools/simulate/runs/call_faults.h"

#include <algorithm>
#include <bitset>
#include <cstdlib>
#include <utility>

namespace keelson::simulate {

namespace {

using scenarios::OwnCallSite;

// Texts are compared by their pairs of adjacent letters. So a poll that got a message is nearer to
// one that got another message than to one that got nothing.
using LetterPairs = std::bitset<1024>;

LetterPairs letter_pairs_in(const std::string& text) {
  LetterPairs pairs;
  for (std::size_t i = 1; i < text.size(); ++i)
    pairs[((text[i - 1] & 0xffU) * 97 + (text[i] & 0xffU)) % pairs.size()] = true;
  return pairs;
}

// Returns null if no free call has the same operation.
const OwnCallSite* take_most_similar(const OwnCallSite& wanted,
                                     std::vector<const OwnCallSite*>& free) {
  const LetterPairs pairs = letter_pairs_in(wanted.details);
  const OwnCallSite* best = nullptr;
  std::pair<std::size_t, std::int64_t> least;
  for (const OwnCallSite* const call : free) {
    if (call->operation != wanted.operation) continue;
    const std::pair distance((letter_pairs_in(call->details) ^ pairs).count(),
                             std::abs(call->at_ns - wanted.at_ns));
    if (best != nullptr && distance >= least) continue;
    best = call;
    least = distance;
  }
  std::erase(free, best);
  return best;
}

// Returns the draws of the call's fault, counted from the beginning of its item.
std::vector<sim::Choice> take_fault_of(const OwnCallSite& call, sim::ChoicesByStream& choices) {
  std::vector<sim::Choice> draws;
  const auto stream = choices.find(call.stream);
  if (stream == choices.end()) return draws;
  std::erase_if(stream->second, [&](const sim::Choice& each) {
    if (each.nth / sim::ChoiceStream::kItem != call.item) return false;
    draws.push_back({each.nth % sim::ChoiceStream::kItem, each.value});
    return true;
  });
  if (stream->second.empty()) choices.erase(stream);
  return draws;
}

}  // namespace

MovedFaults with_faults_at_their_calls(sim::ChoicesByStream choices,
                                       const std::vector<OwnCallSite>& before,
                                       const std::vector<OwnCallSite>& now) {
  std::vector<std::pair<const OwnCallSite*, std::vector<sim::Choice>>> faults;
  for (const OwnCallSite& call : before) {
    if (auto draws = take_fault_of(call, choices); !draws.empty())
      faults.emplace_back(&call, std::move(draws));
  }
  std::vector<const OwnCallSite*> free;
  free.reserve(now.size());
  for (const OwnCallSite& call : now) free.push_back(&call);
  for (const auto& [struck, draws] : faults) {
    const OwnCallSite* const call = take_most_similar(*struck, free);
    if (call == nullptr) continue;
    (void)take_fault_of(*call, choices);  // A place can hold only one.
    std::vector<sim::Choice>& stream = choices[call->stream];
    for (const sim::Choice& draw : draws)
      stream.push_back({call->item * sim::ChoiceStream::kItem + draw.nth, draw.value});
    std::ranges::sort(stream, {}, &sim::Choice::nth);
  }
  return {std::move(choices), faults.size()};
}

}  // namespace keelson::simulate
