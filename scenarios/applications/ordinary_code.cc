// Tested by tests/tools/gtest/test_ordinary_code.py.
#include "scenarios/applications/ordinary_code.h"

#include <dlfcn.h>
#include <fmt/format.h>
#include <sys/random.h>

#include <algorithm>
#include <cstring>

#include "core/base/check.h"
#include "core/runtime/unwinding.h"

namespace keelson::scenarios {

namespace {

std::uintptr_t number_of(const void* address) {
  return reinterpret_cast<std::uintptr_t>(address);
}

}  // namespace

// It lives on the stack of the waiting fiber, and leaves the list however that fiber leaves.
struct OrdinaryCode::Waiter {
  Waiter(OrdinaryCode& code, const void* its_address)
      : address(its_address),
        machine(*code.world_.running()),
        queue(machine.scheduler()),
        all(code.waiters_),
        position(all.insert(all.end(), this)) {}
  ~Waiter() { all.erase(position); }
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;

  const void* const address;
  sim::Machine& machine;
  WaitQueue queue;
  bool is_woken = false;
  std::list<Waiter*>& all;
  const std::list<Waiter*>::iterator position;
};

OrdinaryCode::OrdinaryCode(RunContext& context, Clients clients)
    : world_(context.world), report_(context.report), clients_(std::move(clients)) {
  sim::intercept_waits();
}

std::uint64_t OrdinaryCode::running_fiber() const {
  if (!clients_.is_running()) return 0;
  // A later process may have a fiber at the same address.
  const sim::Machine& machine = *world_.running();
  return number_of(Fiber::current()) ^ (machine.incarnation() * 251 + machine.index()) << 48;
}

OrdinaryCode::Process& OrdinaryCode::process() {
  const sim::Machine& machine = *world_.running();
  Process& found = processes_[machine.index()];
  if (found.incarnation != machine.incarnation()) found = {machine.incarnation()};
  return found;
}

int OrdinaryCode::process_id() const {
  const sim::Machine& machine = *world_.running();
  return static_cast<int>(machine.incarnation() * 1000 + machine.index());
}

// --- time ---

std::int64_t OrdinaryCode::now_ns(ClockKind clock) {
  constexpr int kReadsOfBusyLoop = 1'000;
  Env& env = clients_.calling()->env();
  Process& own = process();
  own.reads = std::exchange(own.read_at, env.clock.now()) == env.clock.now() ? own.reads + 1 : 0;
  // Time passes only while all fibers wait, so a loop that only watches the clock would never end.
  if (own.reads >= kReadsOfBusyLoop && !Unwinding::is_dying())
    env.scheduler.sleep_for(std::chrono::milliseconds(1));
  return clock == ClockKind::wall ? env.clock.wall_ms() * 1'000'000 : env.clock.now().ns;
}

std::optional<Duration> OrdinaryCode::time_until(const Limit& limit) const {
  if (!limit) return std::nullopt;
  const Clock& clock = world_.running()->clock();
  if (limit->clock == ClockKind::monotonic) return Duration(limit->ns - clock.now().ns);
  // The wall clock moves by whole milliseconds.
  return std::chrono::ceil<std::chrono::milliseconds>(
      Duration(limit->ns - clock.wall_ms() * 1'000'000));
}

// --- randomness ---

void OrdinaryCode::fill_randomly(std::span<char> bytes) {
  Process& own = process();
  if (own.key.empty()) {
    // The identifier keeps two processes apart when shrinking has made both their choices 0.
    RandomSource& random = clients_.calling()->env().random;
    own.key = random.identifier_for("library");
    append_u64(own.key, random.stream("library")->below(UINT64_MAX));
  }
  while (!bytes.empty()) {
    const std::uint64_t word = hash64(own.key, ++own.words);
    const std::size_t count = std::min(bytes.size(), sizeof(word));
    std::memcpy(bytes.data(), &word, count);
    bytes = bytes.subspan(count);
  }
}

int OrdinaryCode::next_number() {
  std::uint64_t word = 0;
  if (std::optional<std::uint64_t>& seed = process().seed_of_numbers) {
    word = *seed = hash64("rand", *seed);
  } else {
    fill_randomly({reinterpret_cast<char*>(&word), sizeof(word)});
  }
  return static_cast<int>(word >> 33);
}

void OrdinaryCode::seed_numbers(unsigned seed) {
  process().seed_of_numbers = seed;
}

std::unique_ptr<Random> OrdinaryCode::KernelRandom::stream(std::string_view /*purpose*/) {
  misuse("OpenSSL draws only identifiers");
}

// The tripwire answers this call, or stops it, as for any other code.
Bytes OrdinaryCode::KernelRandom::identifier() {
  Bytes bytes(16, '\0');
  CHECK(getentropy(bytes.data(), bytes.size()) == 0);
  return bytes;
}

// --- waits and locks ---

bool OrdinaryCode::suspend(Waiter& waiter, const Limit& limit) {
  while (!waiter.is_woken) {
    const std::optional<Duration> left = time_until(limit);
    if (left && *left <= Duration::zero()) return false;
    (void)waiter.queue.wait(left ? Deadline::in(waiter.machine.clock(), *left) : Deadline::never());
  }
  return true;
}

bool OrdinaryCode::wait(const void* address, const Limit& limit) {
  // The announcement may pause the client, and a signal of that time must not be lost.
  Waiter waiter(*this, address);
  if (const auto span = time_until(limit); span > Duration::zero())
    clients_.calling()->announce_sleep(span.value());
  return suspend(waiter, limit);
}

const sim::Machine* OrdinaryCode::other_holder(const void* address) const {
  const auto is_other = [&](const Lock& lock) {
    return lock.machine != world_.running() && !lock.is_dead();
  };
  if (const auto lock = locks_.find(number_of(address));
      lock != locks_.end() && is_other(lock->second))
    return lock->second.machine;
  for (auto [share, end] = shares_.equal_range(number_of(address)); share != end; ++share) {
    if (is_other(share->second)) return share->second.machine;
  }
  return nullptr;
}

// A test may hand one mutex to several machines. A global one is shared only because they live in
// one process, and would exclude what real machines do at once.
void OrdinaryCode::check_sharing(const void* mutex) const {
  const sim::Machine* const holder = other_holder(mutex);
  if (holder == nullptr) return;
  if (Dl_info object; dladdr(mutex, &object) != 0) {
    misuse(
        fmt::format("{} needs a global mutex that {} holds, but real machines share no globals; "
                    "give each machine an object of its own",
                    host_name(), holder->name()));
  }
  report_.warn(
      "two machines have contended for one mutex; real machines share none, so this may hide a "
      "race");
}

// A process that dies may not get to unlock, so a fiber of another one looks again now and then.
bool OrdinaryCode::wait_for_lock(const void* address, const Limit& limit) {
  constexpr Duration kBetweenLooks = std::chrono::milliseconds(10);
  Waiter waiter(*this, address);
  const std::optional<Duration> left = time_until(limit);
  const bool is_held_elsewhere = other_holder(address) != nullptr;
  if (!is_held_elsewhere || (left && *left <= kBetweenLooks)) return suspend(waiter, limit);
  (void)suspend(waiter,
                Time{ClockKind::monotonic, (waiter.machine.clock().now() + kBetweenLooks).ns});
  return true;
}

int OrdinaryCode::wake(const void* address, int most) {
  int woken = 0;
  for (Waiter* const waiter : waiters_) {
    if (woken == most || waiter->address != address || waiter->is_woken) continue;
    waiter->is_woken = true;
    waiter->queue.notify_one();
    waiter->machine.touch();
    ++woken;
  }
  return woken;
}

OrdinaryCode::Holder OrdinaryCode::holder_of(const void* address) const {
  const auto found = locks_.find(number_of(address));
  if (found == locks_.end()) return Holder::none;
  const Lock& lock = found->second;
  if (lock.is_dead()) return Holder::dead_process;
  return lock.fiber == Fiber::current() ? Holder::this_fiber : Holder::other_fiber;
}

void OrdinaryCode::take_lock(const void* address) {
  const bool is_again = holder_of(address) == Holder::this_fiber;
  Lock& lock = locks_[number_of(address)];
  const sim::Machine& machine = *world_.running();
  lock = {Fiber::current(), &machine, machine.incarnation(), is_again ? lock.depth + 1 : 1};
}

void OrdinaryCode::take_share(const void* address) {
  const sim::Machine& machine = *world_.running();
  shares_.emplace(number_of(address), Lock{Fiber::current(), &machine, machine.incarnation()});
}

void OrdinaryCode::give_up_share(const void* address) {
  const auto [first, end] = shares_.equal_range(number_of(address));
  const auto own = std::find_if(
      first, end, [](const auto& each) { return each.second.fiber == Fiber::current(); });
  if (own != end) shares_.erase(own);
  wake(address, INT32_MAX);
}

bool OrdinaryCode::drop_dead_share(const void* address) {
  const auto [first, end] = shares_.equal_range(number_of(address));
  const auto dead =
      std::find_if(first, end, [](const auto& each) { return each.second.is_dead(); });
  if (dead == end) return false;
  shares_.erase(dead);
  return true;
}

bool OrdinaryCode::give_up_lock(const void* address) {
  if (locks_.empty() && waiters_.empty()) return true;  // The nodes' SQLite comes here very often.
  if (const auto lock = locks_.find(number_of(address)); lock != locks_.end()) {
    const Fiber* const fiber = Fiber::current();
    if (holder_of(address) == Holder::other_fiber && fiber != nullptr && fiber->is_being_killed())
      return false;
    if (--lock->second.depth == 0) locks_.erase(lock);
  }
  wake(address, INT32_MAX);
  return true;
}

}  // namespace keelson::scenarios
