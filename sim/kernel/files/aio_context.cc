// Tested by tests/sim/kernel/both/aio_checks.py.
#include "sim/kernel/files/aio_context.h"

#include <sys/epoll.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/descriptors/event_counter.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/files/regular_file.h"

namespace keelson::packaged {

namespace {

// The events follow it. The kernel adds them at `tail`, and their taker advances `head`.
struct RingHeader {
  std::uint32_t id = 0;
  std::uint32_t slots = 0;
  std::uint32_t head = 0;
  std::uint32_t tail = 0;
  std::uint32_t magic = 0xa10a10a1;
  std::uint32_t compatible_features = 1;
  std::uint32_t incompatible_features = 0;
  std::uint32_t header_bytes = sizeof(RingHeader);
};

constexpr std::uint64_t offset_of_slot(std::uint64_t slot) {
  return sizeof(RingHeader) + slot * sizeof(io_event);
}

// Linux doubles the number and fills the last page. Some programs count on that spare room.
std::uint32_t slots_for(std::uint32_t events) {
  const std::uint64_t pages = (offset_of_slot(2 * events + 2) + kPageBytes - 1) / kPageBytes;
  CHECK(pages * kPageBytes >= offset_of_slot(events + 1));
  return static_cast<std::uint32_t>((pages * kPageBytes - sizeof(RingHeader)) / sizeof(io_event));
}

template <typename Value>
void store(const RegularFile& ring, std::uint64_t offset, const Value& value) {
  ring.data().write({reinterpret_cast<const char*>(&value), sizeof value}, offset, "");
}

template <typename Value>
Value peek(const RegularFile& ring, std::uint64_t offset) {
  Value value = {};
  (void)ring.data().read({reinterpret_cast<char*>(&value), sizeof value}, offset);
  return value;
}

}  // namespace

AioContext::AioContext(Kernel& kernel, std::uint32_t its_wanted_events)
    : wanted_events(its_wanted_events),
      kernel_(kernel),
      slots_(slots_for(its_wanted_events)),
      ring_(std::static_pointer_cast<RegularFile>(
          kernel.files().make_memory_file("[aio]", ring_bytes()))) {
  CHECK(wanted_events > 0 && slots_ > wanted_events);
  store(*ring_, 0, RingHeader{.slots = slots_});
}

std::uint64_t AioContext::ring_bytes() const {
  return offset_of_slot(slots_);
}

// The program may have written anything there.
std::uint32_t AioContext::head() const {
  return peek<std::uint32_t>(*ring_, offsetof(RingHeader, head)) % slots_;
}

bool AioContext::has_room() const {
  return (tail_ + slots_ - head()) % slots_ + under_way_ < slots_ - 1;
}

void AioContext::complete(const Request& request, Outcome result) {
  CHECK(under_way_ > 0);
  CHECK(tail_ < slots_);
  --under_way_;
  store(*ring_, offset_of_slot(tail_),
        io_event{request.block.aio_data, request.address, result, 0});
  tail_ = (tail_ + 1) % slots_;
  store(*ring_, offsetof(RingHeader, tail), tail_);
  if (request.counter) count_event(*request.counter);
  kernel_.changed();
}

void AioContext::poll(Request request) {
  CHECK(request.target != nullptr && request.block.aio_lio_opcode == IOCB_CMD_POLL);
  begin();
  polls_.push_back(std::move(request));
  complete_ready_polls();
  if (polls_.empty() || std::exchange(is_watching_, true)) return;
  kernel_.spawn("aio polls", [&kernel = kernel_, weak = weak_from_this()] {
    const auto is_still_waiting = [&weak] {
      const std::shared_ptr<AioContext> context = weak.lock();
      if (!context) return false;
      context->complete_ready_polls();
      return context->is_watching_ = !context->polls_.empty();
    };
    while (is_still_waiting()) (void)kernel.wait_for_change(Deadline::never());
  });
}

// A completion counts in an eventfd, for which another poll may wait.
void AioContext::complete_ready_polls() {
  CHECK(polls_.size() <= under_way_);
  const auto events_of = [](const Request& each) {
    return each.target->ready() & (each.block.aio_buf | EPOLLERR | EPOLLHUP);
  };
  while (true) {
    const auto ready = std::ranges::find_if(polls_, events_of);
    if (ready == polls_.end()) return;
    complete(*ready, static_cast<Outcome>(events_of(*ready)));
    polls_.erase(ready);
  }
}

bool AioContext::cancel(std::uint64_t address) {
  const auto found = std::ranges::find(polls_, address, &Request::address);
  if (found == polls_.end()) return false;
  complete(*found, 0);
  polls_.erase(found);
  return true;
}

std::optional<io_event> AioContext::next_event() const {
  const std::uint32_t slot = head();
  if (slot == tail_) return std::nullopt;
  return peek<io_event>(*ring_, offset_of_slot(slot));
}

void AioContext::drop_event() {
  store(*ring_, offsetof(RingHeader, head), (head() + 1) % slots_);
}

std::uint64_t aio_events_of(const Kernel& kernel) {
  std::uint64_t events = 0;
  for (const auto& [id, process] : kernel.processes()) {
    for (const auto& [address, context] : process->aio_contexts) events += context->wanted_events;
  }
  return events;
}

}  // namespace keelson::packaged
