// Tested by tests/net/recorder/recorder_test.cc.
#include "net/recorder/taped_env.h"

#include <utility>

#include "core/base/check.h"

namespace keelson::recorder {

namespace {

class TapedStream final : public Random {
 public:
  TapedStream(Tape& tape, std::unique_ptr<Random> real, std::string_view purpose)
      : tape_(tape), real_(std::move(real)), purpose_(purpose), number_(hash64(purpose)) {}

  std::uint64_t below(std::uint64_t bound) override {
    const auto drawn = tape_.ask<std::uint64_t>(
        {.kind = CallKind::draw, .object = number_, .amount = bound, .name = purpose_},
        [&]() -> Result<std::uint64_t> { return real_->below(bound); },
        [&](std::uint64_t& number) { tape_.keep_at_most(number, bound - 1); });
    return drawn ? *drawn : 0;  // Nobody goes on after the end of a recording.
  }

 private:
  Tape& tape_;
  const std::unique_ptr<Random> real_;
  const std::string purpose_;
  const std::uint64_t number_;
};

}  // namespace

std::unique_ptr<Random> TapedRandom::stream(std::string_view purpose) {
  return std::make_unique<TapedStream>(tape_, real_ == nullptr ? nullptr : real_->stream(purpose),
                                       purpose);
}

Bytes TapedRandom::identifier() {
  auto drawn = tape_.ask<Bytes>(
      {.kind = CallKind::identifier}, [&]() -> Result<Bytes> { return real_->identifier(); },
      [&](Bytes& octets) { tape_.keep(octets); });
  return drawn && drawn->size() == 16 ? *std::move(drawn) : Bytes(16, '\0');
}

std::unique_ptr<Work> TapedWorkers::run(std::unique_ptr<Work> work) {
  const Call run{.kind = CallKind::work, .deadline = Deadline::never()};
  if (tape_.plays()) work->run();
  (void)tape_.ask(run, [&]() -> Result<void> {
    work = real_->run(std::move(work));
    return {};
  });
  return work;
}

void TapedLog::event(std::string_view component, std::string_view text) {
  tape_.note({.kind = CallKind::log, .octets = text, .name = component});
  real_.event(component, text);
}

void TapedProcess::fail_stop(std::string_view why) {
  tape_.note({.kind = CallKind::fail_stop, .octets = why});
  real_.fail_stop(why);
  CHECK(false);  // GCC does not see that a virtual function never returns.
}

TapedEnv::TapedEnv(Tape& tape, const Behind& behind)
    : network_(tape, behind.network),
      disk_(tape, behind.disk),
      random_(tape, behind.random),
      workers_(tape, behind.workers),
      log_(tape, behind.log),
      process_(tape, behind.process),
      stop_requested_(behind.scheduler),
      env_{.clock = behind.clock,
           .network = network_,
           .disk = disk_,
           .random = random_,
           .scheduler = behind.scheduler,
           .workers = workers_,
           .process = process_,
           .stop_requested = stop_requested_,
           .log = log_,
           .marks = behind.marks} {}

}  // namespace keelson::recorder
