// The shared object that programs find at /usr/lib/libvoidstar.so. It has the functions that
// Antithesis's SDKs and instrumented programs call. It uses no C library, so it loads under glibc
// and musl alike.
#include <cstddef>
#include <cstdint>

#include "sim/kernel/sdk/channel_call.h"

using keelson::packaged::channel_call;
using keelson::packaged::ChannelRequest;

namespace {

// Version 2 added leases: a program may skip a number of calls of notify_coverage().
constexpr std::uint64_t kAbiVersion = 2;
// A lease has a generation in its top 24 bits, and two counts of 20 bits below it.
constexpr std::uint64_t kLeaseGeneration = 0;
constexpr std::uint64_t kLongestLease = (std::uint64_t{1} << 40) - 1;

}  // namespace

#pragma GCC visibility push(default)
extern "C" {

void fuzz_json_data(const char* message, std::size_t size) {
  channel_call(ChannelRequest::send_message, message, static_cast<long>(size));
}

void fuzz_flush() {}

std::uint64_t fuzz_get_random() {
  std::uint64_t value = 0;
  channel_call(ChannelRequest::draw, &value, sizeof value);
  return value;
}

// The simulator does not use coverage, so the rest asks to be called as rarely as possible.

std::size_t init_coverage_module(std::size_t /*edges*/, const char* /*symbol_file*/) {
  return 0;
}

bool notify_coverage(std::size_t /*edge*/) {
  return false;
}

std::uint64_t notify_coverage_v2(std::size_t /*edge*/, std::uint64_t /*skipped_calls*/) {
  return kLongestLease;
}

const std::uint64_t* coverage_lease_generation_addr() {
  return &kLeaseGeneration;
}

std::uint64_t instrumentation_max_abi_version() {
  return kAbiVersion;
}

std::uint64_t instrumentation_request_abi_version(std::uint64_t wanted) {
  return wanted < kAbiVersion ? wanted : kAbiVersion;
}

void __sanitizer_cov_trace_pc_guard_init(std::uint32_t* /*start*/, std::uint32_t* /*stop*/) {}
void __sanitizer_cov_trace_pc_guard(std::uint32_t* /*guard*/) {}
void __sanitizer_cov_trace_pc_guard_internal(std::uint32_t* /*guard*/, std::uint64_t /*edge*/) {}
}
#pragma GCC visibility pop
