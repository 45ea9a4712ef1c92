// Tested by tests/tools/test_places.py.
#include "sim/kernel/core/breakpoints.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

constexpr char kInt3 = '\xcc';
constexpr int kFirstCredit = 24;
constexpr int kCreditAfterRest = 6;
constexpr int kCreditOfThread = 4;
constexpr int kThreadsWithCredit = 512;
constexpr std::uint64_t kCallsOfFirstRest = 512;

}  // namespace

void Breakpoints::set(const Tracee& thread, std::uint64_t address, char original, Owner owner) {
  CHECK(owner > 0);
  if (original == kInt3) return;
  Site& site = sites_[address];
  site.original = original;
  const int threads = site.claims.contains(owner) ? new_threads_ : 0;
  site.claims[owner] = {.credit = kFirstCredit, .threads = threads};
  update_code(thread, address);
  if (!site.has_trap) sites_.erase(address);
}

void Breakpoints::set_all(const Tracee& thread, const std::vector<std::uint64_t>& addresses,
                          std::uint64_t begin, BytesView code, Owner owner) {
  // Copying this many bytes costs about as much as writing one trap by itself.
  constexpr std::size_t kBytesPerTrap = 2048;
  Bytes memory(addresses.size() * kBytesPerTrap > code.size() ? code.size() : 0, '\0');
  const bool is_read = !memory.empty() && thread.read(begin, memory);
  std::vector<std::uint64_t> others;
  for (const std::uint64_t address : addresses) {
    const char original = code.at(address - begin);
    const std::size_t known = sites_.size();
    if (is_read && original != kInt3 && memory[address - begin] == original) {
      sites_.try_emplace(sites_.end(), address,
                         Site{original, true, {{owner, {.credit = kFirstCredit}}}});
    }
    if (sites_.size() > known) {
      memory[address - begin] = kInt3;
    } else {
      others.push_back(address);
    }
  }
  if (others.size() < addresses.size()) thread.change_code(begin, memory);
  for (const std::uint64_t address : others) set(thread, address, code[address - begin], owner);
}

void Breakpoints::remove(const Tracee& thread, std::uint64_t address, Owner owner) {
  Claim* const claim = find({address, owner});
  if (claim == nullptr) return;
  *claim = {.is_removed = true};
  update_code(thread, address);
}

void Breakpoints::ration(const Tracee& thread, std::uint64_t address, Owner owner) {
  Claim* const claim = find({address, owner});
  if (claim == nullptr || claim->credit == 0 || --claim->credit > 0) return;
  claim->credit = kCreditOfThread * (new_threads_ - std::exchange(claim->threads, new_threads_));
  if (claim->credit > 0) return;
  update_code(thread, address);
  const Key key(address, owner);
  if (std::ranges::any_of(resting_, [&](const auto& each) { return each.second == key; })) return;
  claim->rest = std::max(kCallsOfFirstRest, claim->rest * 3 / 2);
  resting_.emplace(calls_ + claim->rest, key);
}

void Breakpoints::skip(const Tracee& thread, std::uint64_t address, Owner owner,
                       std::uint64_t visits, std::optional<Detour> detour) {
  Site& site = sites_.at(address);
  CHECK(site.skipper == 0 || site.skipper == owner);
  site.skipper = owner;
  site.visits_to_skip = visits;
  site.detour = std::move(detour);
  if (site.detour) (void)write_value(thread, site.detour->value_at, visits);
  remove(thread, address, owner);
}

void Breakpoints::count_visit(const Tracee& thread, std::uint64_t address) {
  Site& site = sites_.at(address);
  std::uint64_t& left = site.visits_to_skip;
  if (site.skipper != 0) {
    if (site.detour) left = read_value<std::uint64_t>(thread, site.detour->value_at).value_or(0);
    if (left-- == 0) {
      site.claims[std::exchange(site.skipper, 0)] = {.credit = 1};
    } else if (site.detour) {
      (void)write_value(thread, site.detour->value_at, left);
    }
  }
  if (site.detour) update_code(thread, address);
}

bool Breakpoints::has_had(std::uint64_t address, Owner owner) const {
  const auto site = sites_.find(address);
  return site != sites_.end() && site->second.claims.contains(owner);
}

Breakpoints::Owner Breakpoints::next_owner(std::uint64_t address, Owner last) const {
  const auto site = sites_.find(address);
  if (site == sites_.end()) return 0;
  for (const auto& [owner, claim] : site->second.claims) {
    if (owner > last && claim.credit > 0) return owner;
  }
  return 0;
}

void Breakpoints::step_over(Tracee& thread, bool always) {
  CHECK(!thread.has_more_to_tell());
  const std::uint64_t address = thread.registers().rip;
  const auto site = sites_.find(address);
  if (site != sites_.end() && site->second.has_jump) {  // It would count this visit again.
    thread.change_code(address, site->second.detour->original);
    (void)thread.step();
    if (!thread.has_ended()) thread.change_code(address, site->second.detour->jump);
    return;
  }
  const bool is_hidden = site != sites_.end() && site->second.has_trap;
  if (is_hidden) thread.change_code(address, {&site->second.original, 1});
  if (is_hidden || always) (void)thread.step();
  if (is_hidden && !thread.has_ended()) thread.change_code(address, {&kInt3, 1});
}

void Breakpoints::on_call(const Tracee& thread) {
  ++calls_;
  while (!resting_.empty() && resting_.begin()->first <= calls_) {
    add_credit(thread, resting_.extract(resting_.begin()).mapped(), kCreditAfterRest);
  }
}

void Breakpoints::on_new_thread(const Tracee& thread) {
  if (new_threads_ == kThreadsWithCredit) return;
  ++new_threads_;
  for (const auto& [until, key] : resting_) add_credit(thread, key, 1);
}

void Breakpoints::forget(std::uint64_t begin, std::uint64_t end) {
  CHECK(begin <= end);
  sites_.erase(sites_.lower_bound(begin), sites_.lower_bound(end));
}

Breakpoints::Claim* Breakpoints::find(Key key) {
  return has_had(key.first, key.second) ? &sites_.at(key.first).claims.at(key.second) : nullptr;
}

void Breakpoints::add_credit(const Tracee& thread, Key key, int visits) {
  CHECK(visits > 0);
  Claim* const claim = find(key);
  if (claim == nullptr || claim->is_removed) return;
  claim->credit += visits;
  update_code(thread, key.first);
}

// A program may patch its own code, as libraries for mocking do. Its bytes then stay.
void Breakpoints::update_code(const Tracee& thread, std::uint64_t address) {
  Site& site = sites_.at(address);
  const bool needs_trap = next_owner(address, 0) != 0 || (site.skipper != 0 && !site.detour);
  if (site.detour) return update_detour(thread, address, site, needs_trap);
  if (needs_trap == site.has_trap) return;
  const bool is_intact = read_value<char>(thread, address) == (needs_trap ? site.original : kInt3);
  if (is_intact) thread.change_code(address, {needs_trap ? &kInt3 : &site.original, 1});
  site.has_trap = needs_trap && is_intact;
}

void Breakpoints::update_detour(const Tracee& thread, std::uint64_t address, Site& site,
                                bool needs_trap) {
  const auto& [original, jump, value_at] = *site.detour;
  CHECK(jump.size() == original.size());
  const Bytes trap = kInt3 + original.substr(1);
  Bytes present(original.size(), '\0');
  const bool is_intact =
      thread.read(address, present) && (present == original || present == jump || present == trap);
  site.has_trap = is_intact && needs_trap;
  site.has_jump = is_intact && !needs_trap && site.skipper != 0;
  const Bytes& wanted = site.has_trap ? trap : site.has_jump ? jump : original;
  if (is_intact && present != wanted) thread.change_code(address, wanted);
}

}  // namespace keelson::packaged
