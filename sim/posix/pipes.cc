// Tested by tests/sim/posix/program_test.cc.
#include "sim/posix/pipes.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "core/base/check.h"
#include "sim/posix/clocks.h"
#include "sim/posix/kernel.h"

namespace keelson::posix {

namespace {

constexpr std::size_t kPipeBytes = 64 << 10;

class PipeEnd : public Description {
 public:
  using Description::Description;
  ~PipeEnd() override {
    const auto other = other_.lock();
    if (other) other->changed();
  }

  void connect(const std::shared_ptr<PipeEnd>& other) {
    CHECK(other != nullptr && other.get() != this);
    other_ = other;
  }

  Outcome peek(std::span<char> into) override {
    if (arrived_.empty()) return other_.expired() ? 0 : -EAGAIN;
    return static_cast<Outcome>(arrived_.copy(into.data(), into.size()));
  }
  Outcome read(std::span<char> into) override {
    const Outcome size = peek(into);
    if (size <= 0) return size;
    arrived_.erase(0, static_cast<std::size_t>(size));
    changed();
    return size;
  }
  Outcome write(BytesView octets) override {
    const auto other = other_.lock();
    if (!other) return -EPIPE;
    CHECK(other->arrived_.size() <= kPipeBytes);
    const std::size_t size = std::min(octets.size(), kPipeBytes - other->arrived_.size());
    if (size == 0 && !octets.empty()) return -EAGAIN;
    other->arrived_ += octets.substr(0, size);
    other->changed();
    return static_cast<Outcome>(size);
  }
  std::uint32_t ready() const override {
    const auto other = other_.lock();
    if (!other) return kReadable | kHungUp;
    const std::uint32_t readable = arrived_.empty() ? 0 : kReadable;
    return readable | (other->arrived_.size() < kPipeBytes ? kWritable : 0);
  }

 private:
  std::weak_ptr<PipeEnd> other_;
  Bytes arrived_;
};

class Counter : public Description {
 public:
  Counter(Kernel& kernel, std::uint64_t value, bool is_semaphore)
      : Description(kernel), value_(value), is_semaphore_(is_semaphore) {}

  Outcome read(std::span<char> into) override {
    if (into.size() < sizeof value_) return -EINVAL;
    if (value_ == 0) return -EAGAIN;
    const std::uint64_t taken = is_semaphore_ ? 1 : value_;
    CHECK(taken <= value_);
    value_ -= taken;
    std::memcpy(into.data(), &taken, sizeof taken);
    return sizeof taken;
  }
  Outcome write(BytesView octets) override {
    std::uint64_t added = 0;
    if (octets.size() < sizeof added) return -EINVAL;
    std::memcpy(&added, octets.data(), sizeof added);
    value_ += added;
    changed();
    return sizeof added;
  }
  std::uint32_t ready() const override { return kWritable | (value_ > 0 ? kReadable : 0); }

 private:
  std::uint64_t value_;
  const bool is_semaphore_;
};

}  // namespace

std::pair<std::shared_ptr<Description>, std::shared_ptr<Description>> make_pair(Kernel& kernel) {
  const auto first = std::make_shared<PipeEnd>(kernel);
  const auto second = std::make_shared<PipeEnd>(kernel);
  first->connect(second);
  second->connect(first);
  return {first, second};
}

std::shared_ptr<Description> make_counter(Kernel& kernel, std::uint64_t value, bool is_semaphore) {
  return std::make_shared<Counter>(kernel, value, is_semaphore);
}

Outcome AlarmClock::read(std::span<char> into) {
  if (into.size() < sizeof rung_) return -EINVAL;
  if (rung_ == 0) return -EAGAIN;
  std::memcpy(into.data(), &rung_, sizeof rung_);
  rung_ = 0;
  return sizeof rung_;
}

std::uint32_t AlarmClock::ready() const {
  return rung_ > 0 ? kReadable : 0;
}

void AlarmClock::set(const itimerspec& when, bool is_absolute) {
  const std::uint64_t setting = ++settings_;
  const Duration first = span_of(when.it_value);
  interval_ = span_of(when.it_interval);
  is_set_ = first != Duration::zero();
  rung_ = 0;
  if (!is_set_) return;
  CHECK(first > Duration::zero() && interval_ >= Duration::zero());
  // A step of the clock moves only what is set to a time by it.
  clock_ = is_absolute ? clock_of_kernel_ : CLOCK_MONOTONIC;
  next_ = is_absolute ? first : now_by(kernel_, clock_) + first;
  const std::weak_ptr<Description> self = weak_from_this();
  kernel_.spawn("alarm clock", [this, self, setting] {
    while (true) {
      const Duration at = next_;
      sleep_until(kernel_, clock_, at);
      const auto alive = self.lock();
      if (!alive || settings_ != setting) return;
      CHECK(is_set_);
      ++rung_;
      is_set_ = interval_ != Duration::zero();
      next_ = at + interval_;
      changed();
      if (!is_set_) return;
    }
  });
}

itimerspec AlarmClock::left() const {
  CHECK(interval_ >= Duration::zero());
  const Duration left = is_set_ ? next_ - now_by(kernel_, clock_) : Duration::zero();
  return {.it_interval = as_timespec(interval_),
          .it_value = as_timespec(std::max(left, Duration::zero()))};
}

}  // namespace keelson::posix
