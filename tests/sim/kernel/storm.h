// Storms over packaged programs: each seed runs twice, and both runs make the same calls.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/runtime/env.h"
#include "sim/world.h"
#include "tests/sim/kernel/packaged_fixture.h"

namespace keelson::packaged {

// A client's connection. It waits two seconds for each answer.
class Conversation {
 public:
  Conversation(Env& env, const std::string& address);

  bool is_open() const { return connection_ != nullptr; }
  // Sends the request, and returns what comes back until it ends with `end`. Nothing: no such
  // answer came. The request may have had an effect or not, and the connection is closed.
  std::optional<std::string> ask(std::string_view request, std::string_view end);
  // The same, until is_whole(answer).
  std::optional<std::string> ask(std::string_view request,
                                 const std::function<bool(const std::string& answer)>& is_whole);

 private:
  Env& env_;
  std::unique_ptr<Connection> connection_;
};

// What happens to a world. Its expectations are part of it.
using Story = std::function<void(SmallWorld& small)>;

// A loss of power takes what was written and not synced, but no names of files. Some programs do
// not sync those, and would only ever show that.
void keep_names(sim::Machine& machine);

// Does something bad to one of the victims every now and then for so long. What, when, and to whom
// are choices of the seed. Then all is healed, and five seconds pass.
void let_it_storm(SmallWorld& small, const std::vector<sim::Machine*>& victims, Duration span);

// Runs the story twice with each seed from 1 on, and expects one digest. If there are two, the
// first system call that differs is named.
void expect_one_digest(int seeds, const Story& story);

}  // namespace keelson::packaged
