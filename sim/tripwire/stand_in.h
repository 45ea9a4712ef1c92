// StandIn: answers the C library's calls for ordinary code, where the tripwire would end the run.
//
// Ordinary code knows no Env. It reads the standard clocks, sleeps, locks mutexes and draws random
// bytes. A stand-in decides which fibers run such code, and all others keep the strict tripwire.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace keelson::sim {

class StandIn {
 public:
  enum class ClockKind : std::uint8_t { wall, monotonic };
  struct Time {
    ClockKind clock;
    std::int64_t ns;
  };
  // An empty limit lets a wait last for ever.
  using Limit = std::optional<Time>;
  enum class Holder : std::uint8_t { none, this_fiber, other_fiber, dead_process };

  // The calling thread has this stand-in for as long as it exists. REQUIRES: it has no other.
  StandIn();
  virtual ~StandIn();
  StandIn(const StandIn&) = delete;
  StandIn& operator=(const StandIn&) = delete;

  // Returns a number for the running fiber, or 0 if that never runs ordinary code. The handler of a
  // signal may call this.
  virtual std::uint64_t running_fiber() const = 0;
  // True if the running fiber is in ordinary code now.
  virtual bool is_in_ordinary_code() const = 0;

  // Any code may call these three. The first returns how many fibers it has woken.
  virtual int wake(const void* address, int most) = 0;
  // Returns false if the lock must stay as it is, because a killed fiber has lost it in a wait.
  virtual bool give_up_lock(const void* address) = 0;
  virtual void give_up_share(const void* address) = 0;

  // --- REQUIRES: is_in_ordinary_code() ---

  virtual std::int64_t now_ns(ClockKind clock) = 0;
  virtual void fill_randomly(std::span<char> bytes) = 0;
  // These two are rand() and srand().
  virtual int next_number() = 0;
  virtual void seed_numbers(unsigned seed) = 0;
  // Returns a small number that is the same in every run. A real id is an address.
  virtual std::uint32_t thread_id() const = 0;
  // Each process of a run has another id.
  virtual int process_id() const = 0;
  virtual std::string_view host_name() const = 0;

  // Suspends until wake() names the address, and returns false if the limit came first. A sleep has
  // the address null.
  virtual bool wait(const void* address, const Limit& limit) = 0;
  // The same for a lock. It may also return true without a wake.
  virtual bool wait_for_lock(const void* address, const Limit& limit) = 0;

  // All fibers are one thread to the C library, so it cannot tell who holds a lock.
  virtual Holder holder_of(const void* address) const = 0;
  virtual void take_lock(const void* address) = 0;
  // The caller has found this mutex busy. That ends the run if real machines would not share it.
  virtual void check_sharing(const void* mutex) const = 0;
  // A read-write lock may have several holders, so each has a share.
  virtual void take_share(const void* address) = 0;
  // Forgets one share of a process that has ended. Returns false if there is none.
  virtual bool drop_dead_share(const void* address) = 0;
};

// Returns the calling thread's stand-in, or null.
StandIn* any_stand_in();
// The same, but null unless ordinary code runs under an armed tripwire.
StandIn* acting_stand_in();

// The functions of locks and waits have a library of their own, keelson_tripwire_waits. A program
// that calls this has linked it, and has looked up the real functions before any run.
void intercept_waits();

}  // namespace keelson::sim
