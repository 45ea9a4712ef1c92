// Tested by tests/net/recorder/recorder_test.cc.
#include "net/recorder/call.h"

#include <fmt/format.h>

#include <array>
#include <bit>

#include "core/base/check.h"

namespace keelson::recorder {

namespace {

constexpr std::array<std::string_view, kCallKinds> kNames = {
    "Network::listen",
    "Network::connect",
    "Listener::accept",
    "~Listener",
    "Connection::read",
    "Connection::write",
    "Connection::shutdown_write",
    "Connection::reset",
    "Connection::set_on_break",
    "~Connection",
    "Disk::open",
    "File::pread",
    "File::pwrite",
    "File::sync",
    "File::truncate",
    "File::size",
    "File::discard",
    "~File",
    "Disk::rename",
    "Disk::remove",
    "Disk::create_directory",
    "Disk::list",
    "Disk::sync_directory",
    "Disk::free_bytes",
    "Random::below",
    "RandomSource::identifier",
    "Workers::run",
    "EventLog::event",
    "Process::fail_stop",
};

constexpr std::size_t kOctetsShown = 200;

std::uint64_t mixed(std::uint64_t digest, std::uint64_t word) {
  digest = (std::rotl(digest, 23) ^ word) * 0x9e3779b97f4a7c15;
  return digest ^ digest >> 29;
}

bool says_text(CallKind kind) {
  return kind != CallKind::write && kind != CallKind::pwrite;
}

}  // namespace

std::uint64_t digest_of(const Call& call, std::uint64_t before) {
  std::uint64_t digest = mixed(before, call.object << 8 | static_cast<std::uint8_t>(call.kind));
  digest = mixed(digest, call.offset);
  digest = mixed(digest, call.amount);
  if (call.deadline) digest = mixed(digest, static_cast<std::uint64_t>(call.deadline->at.ns));
  if (!call.octets.empty()) digest = mixed(digest, hash64(call.octets));
  return digest;
}

std::string_view name_of(CallKind kind) {
  const auto number = static_cast<std::size_t>(kind);
  return number < kNames.size() ? kNames[number] : "an unknown call";
}

std::string describe(const Call& call) {
  std::string text(name_of(call.kind));
  if (!call.name.empty()) text += fmt::format(" of {}", call.name);
  if (!call.octets.empty() && says_text(call.kind)) {
    text += fmt::format(" \"{}\"", call.octets.substr(0, kOctetsShown));
  } else if (!call.octets.empty()) {
    text += fmt::format(", {} bytes", call.octets.size());
  }
  if (call.offset != 0) text += fmt::format(", at {}", call.offset);
  if (call.amount != 0) text += fmt::format(", at most {}", call.amount);
  return text;
}

}  // namespace keelson::recorder
