// Register: the values that one object or item may have, as far as the answers so far tell.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <vector>

#include "scenarios/aws/referee/client.h"

namespace keelson::scenarios::referee {

class Register {
 public:
  static constexpr int kAbsent = 0;
  // Tells whether an answer fits a value. A listing, for one, shows only whether there is any.
  using Fits = std::function<bool(int value)>;

  // `client` outlives this object.
  explicit Register(Client& client) : client_(&client) {}

  void write(int value, const Answer& answer);
  // Its bucket or table was deleted. A late write may still reach the next one of that name.
  void reset();
  // Fails the run unless a value fits. Returns true if only one that was replaced does.
  bool read(const Fits& fits, bool is_consistent = true);
  // These return what a consistent read may show, and what any other read may.
  std::set<int> present_values();
  std::set<int> recent_values();
  bool has_write_under_way();

 private:
  struct OpenWrite {
    int value;
    Instant lands_by;
    bool got_500;
    bool is_overtaken = false;
  };

  void forget_the_past();
  void narrow_to(std::set<int> values);

  Client* client_;
  std::set<int> possible_ = {kAbsent};
  std::vector<OpenWrite> open_;
  std::map<int, Instant> replaced_by_;  // Each former value was gone by this time.
};

}  // namespace keelson::scenarios::referee
