// Exchange: one request on its way through the layer. At most one fault strikes it.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/aws_faults/call.h"
#include "core/aws_faults/fault.h"
#include "core/runtime/env.h"
#include "core/runtime/network.h"

namespace keelson::aws_faults {

// A request that a fault could strike.
struct Opportunity {
  std::string site;  // "late/s3/PutObject". Each site has draws of its own.
  Fault fault;
  const Call& call;
  std::uint64_t request;    // Its number in the journal.
  std::uint64_t first_try;  // The number of the struck request that it repeats, or its own.
};

// Decides when faults strike. A simulation draws choices of the run, and `keelson dev` has a seed.
class Draws {
 public:
  virtual ~Draws() = default;

  // Returns a number in [1, bound) in `per_million` of the calls, and otherwise 0.
  virtual std::uint64_t rarely(const Opportunity& opportunity, std::uint32_t per_million,
                               std::uint64_t bound) = 0;
  // While this is true, no fault begins, and delays end.
  virtual bool is_calm() const = 0;
};

// Is told what happens. Requests have the numbers 1, 2, and so on. No method may suspend.
class Journal {
 public:
  virtual ~Journal() = default;

  virtual void on_request(std::uint64_t number, const Call& call) = 0;
  // `what` says what really happened, and what the client is told.
  virtual void on_fault(std::uint64_t number, const Call& call, Fault fault,
                        const std::string& what) = 0;
  // `reply` is null if the client gets none. This may be called while a fiber is being killed.
  virtual void on_reply(std::uint64_t number, const Call& call, const api::HttpResponse* reply) = 0;
  virtual void on_late_write(std::uint64_t number, const Call& call, int status) = 0;
};

// The details of a fault all come from the number that was drawn, so a fault is a single choice.
class Dice {
 public:
  // Stored runs have the numbers below this one, so those must keep their meaning.
  static constexpr std::uint64_t kFirstExtended = 1023;
  // With the numbers below this one, `unconfirmed` lets no client wait.
  static constexpr std::uint64_t kFirstWithoutReply = 5;

  explicit Dice(std::uint64_t number) : number_(number), is_extended_(number >= kFirstExtended) {}

  // True for half of the dice of `refused`, `outage` and `short_page`. They gained more forms.
  bool is_extended() const { return is_extended_; }
  // Returns a number below `sides`. With the simplest dice it is always 0. REQUIRES: sides > 0.
  std::size_t roll(std::size_t sides);
  // Returns the length of a short page: from `least` up to, but not including, `count`. The ends
  // are likely however large the page is. REQUIRES: least < count.
  std::size_t fewer(std::size_t least, std::size_t count);
  // Picks from 1 to `most` of `count` entries. With the simplest dice it is the last one. With
  // `only_last`, no entry follows a picked one unless it is picked. REQUIRES: 0 < most <= count.
  std::vector<bool> pick(std::size_t count, std::size_t most, bool only_last);

 private:
  std::uint64_t number_;
  bool is_extended_;
};

// The probability, in a million, that a fault strikes the first request that it could. 0 is off.
using Rates = std::array<std::uint32_t, kFaultCount>;
std::uint32_t usual_rate(Fault fault);

// Spreads faults evenly over operations. A program makes a thousand GETs and one
// CompleteMultipartUpload, so the probability at a site falls with each visit.
class Sites {
 public:
  Sites(Draws& draws, const Rates& rates) : draws_(draws), rates_(rates) {}

  bool is_enabled(Fault fault) const { return rates_[index_of(fault)] > 0; }
  bool is_calm() const { return draws_.is_calm(); }
  std::optional<Dice> draw(const Opportunity& opportunity);

 private:
  Draws& draws_;
  const Rates rates_;
  std::map<std::string, std::uint64_t> visits_;
};

// The time that faults take.
class Delays {
 public:
  // The references outlive this object.
  Delays(Env& env, const Draws& draws, Duration its_longest)
      : longest(its_longest), env_(env), draws_(draws) {}

  Duration draw(Dice& dice) const;
  Instant now() const { return env_.clock.now(); }
  // Every delay is over as soon as it is calm.
  bool is_over(Instant end) const { return now() >= end || draws_.is_calm(); }
  // These suspend until the delay is over. Only the first keeps a client waiting.
  void wait(Duration span) const {
    total_ += span;
    wait_unseen(span);
  }
  void wait_unseen(Duration span) const;
  Duration total() const { return total_; }

  const Duration longest;

 private:
  Env& env_;
  const Draws& draws_;
  mutable Duration total_ = {};
};

class Exchange {
 public:
  // The references outlive this object. Without `sites`, no fault strikes.
  Exchange(std::uint64_t its_number, const Call& its_call, Connection& its_connection, Sites* sites,
           Journal& journal);
  // Tells the journal that there was no reply, unless end() has been called.
  ~Exchange();
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;

  // False if draw() would certainly return nothing. It saves the work of preparing a fault.
  bool may_meet(Fault fault) const;
  // Call it only where the fault would have an effect. If it returns dice, call strike().
  // A stored run names a fault by its site and its visit there. So a fault that comes to strike
  // more requests of an operation needs a `variant` for them, which makes a site of its own.
  std::optional<Dice> draw(Fault fault, std::string_view variant = "");
  // REQUIRES: !is_struck().
  void strike(Fault fault, const std::string& what);
  bool is_struck() const { return is_struck_; }
  // No more faults are drawn.
  void spare() { sites_ = nullptr; }
  void end(const api::HttpResponse* reply);

  const std::uint64_t number;
  std::uint64_t first_try = number;  // See Opportunity.
  const Call& call;
  Connection& connection;  // It also outlives the body of the reply.

 private:
  Sites* sites_;
  Journal& journal_;
  bool is_struck_ = false;
  bool has_ended_ = false;
};

// Returns "2 of 5".
std::string say_share(std::size_t part, std::size_t whole);
// Returns "3 s" or "20 ms".
std::string say_delay(Duration span);

}  // namespace keelson::aws_faults
