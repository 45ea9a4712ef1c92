// ProgramChannel: the Channel of one run of one program.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "scenarios/programs/run/deployment/deployment.h"
#include "scenarios/programs/run/harness/json_lines.h"
#include "sim/kernel/channel.h"

namespace keelson::programs {

// Messages of assertions, and other texts of programs, are cut to this size.
inline constexpr std::size_t kMaxShownBytes = 2000;

// SdkMessages: acts on the JSON messages that programs send by Antithesis's conventions. Each is an
// object with one key:
//
//   antithesis_assert    an assertion is declared or evaluated
//   antithesis_setup     the system is ready for the storm
//   antithesis_sdk       an SDK has started, so antithesis_setup is likely to follow
//   antithesis_guidance  ignored: it changes no verdict
//   any other key        an event of the user's, which goes to the trace
class SdkMessages {
 public:
  explicit SdkMessages(Deployment& deployment) : deployment_(deployment) {}

  // Fails the run if an assertion is broken, or if the message is malformed.
  void take(const sim::Machine& machine, std::string_view message);

  bool is_setup_complete() const { return is_setup_complete_; }
  bool has_sdk_started() const { return has_sdk_started_; }

 private:
  Deployment& deployment_;
  bool is_setup_complete_ = false;
  bool has_sdk_started_ = false;
};

// Random numbers for all runs of one program, from a named stream of choices.
class ProgramDraws {
 public:
  ProgramDraws(sim::Choices& choices, const std::string& name);

  std::uint64_t next();

 private:
  sim::ChoiceStream& stream_;
  const std::uint64_t salt_;
  std::uint64_t count_ = 0;
};

class ProgramChannel final : public packaged::Channel {
 public:
  // The arguments outlive the program.
  ProgramChannel(Deployment& deployment, const sim::Machine& machine, SdkMessages& messages,
                 ProgramDraws& draws)
      : deployment_(deployment), machine_(machine), messages_(messages), draws_(draws) {}

  void write_sdk(int process, BytesView bytes) override;
  void send_message(BytesView message) override { messages_.take(machine_, message); }
  bool stop_faults(std::string_view seconds) override;
  std::uint64_t draw() override { return draws_.next(); }

 private:
  Deployment& deployment_;
  const sim::Machine& machine_;
  SdkMessages& messages_;
  ProgramDraws& draws_;
  JsonLines lines_;
};

}  // namespace keelson::programs
