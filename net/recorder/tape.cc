// Tested by tests/net/recorder/recorder_test.cc.
#include "net/recorder/tape.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <utility>

#include "core/base/check.h"

namespace keelson::recorder {

namespace {

bool may_suspend() {
  const Fiber* const fiber = Fiber::current();
  return fiber != nullptr && !fiber->is_being_killed();
}

}  // namespace

Tape::Held::Held(Tape& tape, std::uint64_t call)
    : tape_(tape), call_(call), fiber_(*Fiber::current()) {
  if (tape_.plays_) {
    tape_.waiting_.emplace(call_, this);
  } else {
    tape_.answered_.push_back(this);
  }
}

Tape::Held::~Held() {
  if (may_go_) return;
  tape_.waiting_.erase(call_);
  std::erase(tape_.answered_, this);
}

void Tape::Held::wait() {
  while (!may_go_) tape_.scheduler_.park();
}

void Tape::let_go(Held& held) {
  held.may_go_ = true;
  scheduler_.wake(held.fiber_);
}

// --- entries ---

void Tape::wind_to(std::span<char> room, std::uint64_t* written) {
  begin_ = at_ = room.data();
  end_ = begin_ + room.size();
  written_ = written;
}

void Tape::publish() {
  if (is_over_ || plays_) return;
  // In the order of the program, which is all that a killed process leaves of it.
  std::atomic_signal_fence(std::memory_order_release);
  *static_cast<volatile std::uint64_t*>(written_) = used();
}

void Tape::move_octets(char* octets, std::size_t count) {
  if (is_over_) return;
  if (count > left()) {
    // A file is full, or what is played ends within an entry.
    if (plays_) part("the recording is damaged");
    return end();
  }
  if (count == 0) return;
  if (plays_) {
    std::memcpy(octets, at_, count);
  } else {
    std::memcpy(at_, octets, count);
  }
  at_ += count;
}

void Tape::keep_octets(std::span<char> octets) {
  move_octets(octets.data(), octets.size());
}

// Seven bits an octet, the lowest first.
void Tape::keep(std::uint64_t& number) {
  if (!plays_) {
    char octets[10];
    std::size_t count = 0;
    std::uint64_t rest = number;
    for (; rest >= 0x80; rest >>= 7) octets[count++] = static_cast<char>(rest | 0x80);
    octets[count++] = static_cast<char>(rest);
    return move_octets(octets, count);
  }
  number = 0;
  for (unsigned shift = 0; shift < 64 && !is_over_; shift += 7) {
    char octet = 0;
    move_octets(&octet, 1);
    number |= std::uint64_t{static_cast<std::uint8_t>(octet) & 0x7fu} << shift;
    if ((octet & 0x80) == 0) break;
  }
}

void Tape::keep_at_most(std::uint64_t& number, std::uint64_t limit) {
  keep(number);
  if (!plays_ || number <= limit) return;
  number = 0;
  part("the recording is damaged");
}

void Tape::keep(Bytes& octets) {
  std::uint64_t size = octets.size();
  keep(size);
  if (plays_) octets.resize(std::min<std::uint64_t>(size, left()));
  if (plays_ && octets.size() != size) return part("the recording is damaged");
  keep_octets(octets);
}

void Tape::put(Entry entry) {
  char octet = static_cast<char>(entry);
  move_octets(&octet, 1);
}

// --- calls ---

std::uint64_t Tape::begin(const Call& call) {
  const std::uint64_t number = ++calls_;
  if (is_over_) return number;
  digest_ = digest_of(call, digest_);
  auto mark = static_cast<std::uint16_t>(digest_);
  if (plays_) {
    compare(call, mark);
    return number;
  }
  char entry[3] = {static_cast<char>(static_cast<std::uint8_t>(Entry::call) +
                                     static_cast<std::uint8_t>(call.kind))};
  std::memcpy(entry + 1, &mark, sizeof mark);
  move_octets(entry, sizeof entry);
  publish();
  return number;
}

void Tape::compare(const Call& call, std::uint16_t mark) {
  on_call(call);
  const auto recorded = static_cast<std::uint8_t>(next());
  if (next() == Entry::nothing) return end();
  if (recorded < static_cast<std::uint8_t>(Entry::call)) {
    return part(fmt::format("the replay calls {}; the recorded node waited", describe(call)));
  }
  const auto kind = static_cast<CallKind>(recorded - static_cast<std::uint8_t>(Entry::call));
  if (kind != call.kind) {
    return part(fmt::format("the replay calls {}; the recorded node called {}", describe(call),
                            name_of(kind)));
  }
  take_entry();
  std::uint16_t expected = 0;
  keep_octets({reinterpret_cast<char*>(&expected), sizeof expected});
  if (expected != mark) {
    part(fmt::format("the replay calls {}; the recorded node did so with other arguments",
                     describe(call)));
  }
}

bool Tape::hold_back(std::uint64_t number) {
  if (is_over_ || !may_suspend()) return false;
  Held(*this, number).wait();
  return true;
}

void Tape::put_outcome(bool is_late, const Error* error) {
  if (error == nullptr) return put(is_late ? Entry::late_answer : Entry::answer);
  put(is_late ? Entry::late_failure : Entry::failure);
  auto code = static_cast<std::uint64_t>(error->code);
  keep(code);
  Bytes message = error->message;
  keep(message);
}

std::optional<Error> Tape::take_outcome(const Call& call, std::uint64_t number) {
  const auto no_more = [&] {
    if (!is_over_) end();
    hang(call);
    return Error{ErrorCode::unavailable, "the recording is over"};
  };
  if (is_over_) return no_more();
  bool is_late = false;
  if (next() != Entry::answer && next() != Entry::failure) {
    if (!call.deadline || !may_suspend()) return no_more();
    Held(*this, number).wait();
    on_late_answer(number);
    is_late = true;
  }
  const Entry outcome = next();
  if (outcome == Entry::nothing || is_over_) return no_more();
  take_entry();
  if (outcome == (is_late ? Entry::late_answer : Entry::answer)) return std::nullopt;
  if (outcome != (is_late ? Entry::late_failure : Entry::failure)) {
    part(fmt::format("{} has another answer than was recorded", describe(call)));
    return no_more();
  }
  std::uint64_t code = 0;
  Bytes message;
  keep_at_most(code, static_cast<std::uint64_t>(ErrorCode::corrupt));
  keep(message);
  if (is_over_) hang(call);
  return Error{static_cast<ErrorCode>(code), std::move(message)};
}

// --- the end ---

void Tape::part(std::string how) {
  if (!parting_ && !is_over_) parting_ = std::move(how);
  end();
}

void Tape::end() {
  is_over_ = true;
  if (plays_) scheduler_.halt();
}

void Tape::hang(const Call& call) {
  // OpenSSL draws, and no fiber may be unwound through it: it goes on until its next call.
  if (call.kind == CallKind::identifier) return;
  while (plays_ && may_suspend()) scheduler_.park();
}

// --- connections that break ---

void Tape::watch_for_break(std::uint64_t connection, std::function<void()> on_break) {
  if (on_break) {
    on_break_[connection] = std::move(on_break);
  } else {
    on_break_.erase(connection);
  }
}

void Tape::call_on_break(std::uint64_t connection) {
  const auto watched = on_break_.extract(connection);
  if (!watched.empty()) watched.mapped()();
}

}  // namespace keelson::recorder
