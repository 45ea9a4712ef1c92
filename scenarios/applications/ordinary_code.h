// OrdinaryCode: gives a test's clients and services their machines' answers when they call the C
// library for time, sleep, randomness or a lock.
#pragma once

#include <functional>
#include <list>
#include <map>

#include "net/tls/tls_chance.h"
#include "scenarios/base/scenario.h"
#include "scenarios/node/clients/cluster_client.h"
#include "sim/tripwire/stand_in.h"

namespace keelson::scenarios {

class OrdinaryCode : public sim::StandIn {
 public:
  struct Clients {
    // Returns the client whose ordinary code runs now, or null.
    std::function<ClusterClient*()> calling;
    // True while a fiber of any client runs. The handler of a signal may ask.
    std::function<bool()> is_running;
  };

  OrdinaryCode(RunContext& context, Clients clients);

 private:
  struct Waiter;
  struct Lock {
    bool is_dead() const { return !machine->is_running() || machine->incarnation() != incarnation; }

    const Fiber* fiber = nullptr;
    const sim::Machine* machine = nullptr;
    std::uint64_t incarnation = 0;
    int depth = 0;
  };
  struct Process {
    std::uint64_t incarnation = 0;
    Bytes key = {};  // Its random bytes follow from this.
    std::uint64_t words = 0;
    std::optional<std::uint64_t> seed_of_numbers = {};
    Instant read_at = {};
    int reads = 0;  // It has read its clock so often at that instant.
  };
  // OpenSSL mixes addresses and the process's id into its own generator.
  class KernelRandom : public RandomSource {
    std::unique_ptr<Random> stream(std::string_view purpose) override;
    Bytes identifier() override;
  };

  std::uint64_t running_fiber() const override;
  bool is_in_ordinary_code() const override { return clients_.calling() != nullptr; }
  int wake(const void* address, int most) override;
  bool give_up_lock(const void* address) override;
  void give_up_share(const void* address) override;
  std::int64_t now_ns(ClockKind clock) override;
  void fill_randomly(std::span<char> bytes) override;
  int next_number() override;
  void seed_numbers(unsigned seed) override;
  std::uint32_t thread_id() const override { return world_.running()->index(); }
  int process_id() const override;
  std::string_view host_name() const override { return world_.running()->name(); }
  bool wait(const void* address, const Limit& limit) override;
  bool wait_for_lock(const void* address, const Limit& limit) override;
  Holder holder_of(const void* address) const override;
  void take_lock(const void* address) override;
  void check_sharing(const void* mutex) const override;
  void take_share(const void* address) override;
  bool drop_dead_share(const void* address) override;

  Process& process();
  // Returns null unless a living process on another machine holds the lock.
  const sim::Machine* other_holder(const void* address) const;
  // Returns the time that is left until the limit, or nothing without one.
  std::optional<Duration> time_until(const Limit& limit) const;
  bool suspend(Waiter& waiter, const Limit& limit);

  sim::World& world_;
  Report& report_;
  const Clients clients_;
  std::map<std::uint32_t, Process> processes_;  // By the index of their machine.
  std::map<std::uintptr_t, Lock> locks_;        // It is only searched, and never walked.
  std::multimap<std::uintptr_t, Lock> shares_;
  std::list<Waiter*> waiters_;  // The oldest comes first.
  KernelRandom kernel_random_;
  const TlsChance random_of_openssl_{kernel_random_};
};

}  // namespace keelson::scenarios
