// Tested by tests/scenarios/programs/test_workloads.py and test_antithesis.py.
#include "sim/kernel/files/channel_files.h"

#include <sys/ioctl.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "core/base/check.h"
#include "sim/kernel/channel.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/names.h"
#include "sim/kernel/files/terminal.h"
#include "sim/kernel/files/volume.h"
#include "sim/kernel/tracing/memory.h"

extern "C" const char _binary_voidstar_so_start[];
extern "C" const char _binary_voidstar_so_end[];
extern "C" const char _binary_stop_faults_start[];
extern "C" const char _binary_stop_faults_end[];

namespace keelson::packaged {

namespace {

constexpr unsigned kChannelMajor = 240;  // Linux reserves it for local use.
// A device's minor number is its index.
constexpr std::array kChannelDevices = {kHistoryDevice, kSdkDevice, kRandomDevice};

std::string_view path_of_device(const Inode& inode) {
  CHECK(ChannelFile::is_device(inode));
  return kChannelDevices.at(minor(inode.attributes().device));
}

Channel* channel_of(const Thread& thread) {
  return thread.process.job.program.channel.get();
}

std::uint64_t draw_for(Thread& thread) {
  if (Channel* const channel = channel_of(thread)) return channel->draw();
  std::uint64_t value = 0;
  thread.kernel.fill_randomly({reinterpret_cast<char*>(&value), sizeof value});
  return value;
}

LinkPtr add_channel_entry(const LinkPtr& directory, std::string_view path,
                          sim::FileAttributes attributes) {
  Place place{.directory = directory, .name = std::string(path.substr(path.rfind('/') + 1))};
  attributes.exempt = sim::FileAttributes::Exempt::everybody;
  add_name(place, directory->inode->volume.make_inode(std::move(attributes)));
  CHECK(place.link != nullptr);
  return place.link;
}

}  // namespace

bool ChannelFile::is_device(const Inode& inode) {
  const std::uint64_t number = inode.attributes().device;
  return inode.type() == S_IFCHR && major(number) == kChannelMajor &&
         minor(number) < kChannelDevices.size();
}

// A read gives one draw at most. Otherwise a buffered reader would take thousands that it never
// uses, and shrinking would have to remove them all.
Outcome ChannelFile::read(Thread& thread, std::span<char> into) {
  if (path_of_device(inode()) != kRandomDevice || into.empty()) return 0;
  const std::uint64_t value = draw_for(thread);
  const std::size_t size = std::min(into.size(), sizeof value);
  std::memcpy(into.data(), &value, size);
  return static_cast<Outcome>(size);
}

Outcome ChannelFile::write(Thread& thread, BytesView bytes) {
  const Program& program = thread.process.job.program;
  const std::string_view path = path_of_device(inode());
  if (path == kHistoryDevice) thread.process.job.observer.on_history(thread.process.id, bytes);
  if (path == kSdkDevice && program.channel) program.channel->write_sdk(thread.process.id, bytes);
  return static_cast<Outcome>(bytes.size());
}

Outcome ChannelFile::write_at(Thread& thread, BytesView bytes, std::uint64_t) {
  return write(thread, bytes);
}

// The order of a history's lines is the order in time. So that device claims to be a terminal, to
// which C, Python and Perl write each line at once.
Outcome ChannelFile::ioctl(Thread& thread, std::uint64_t request, std::uint64_t argument) {
  if (path_of_device(inode()) != kHistoryDevice) return -ENOTTY;
  if (request == TCGETS || request == kTcGets2) {
    return TerminalSettings().get(thread.tracee(), request, argument);
  }
  return request == TIOCGWINSZ ? write_value(thread.tracee(), argument, winsize{}) : -ENOTTY;
}

void add_channel_devices(const LinkPtr& devices) {
  // Scripts keep files of their own beside sdk.jsonl.
  const LinkPtr directory = add_channel_entry(devices, kChannelDirectory, {.mode = S_IFDIR | 0777});
  for (unsigned number = 0; number < kChannelDevices.size(); ++number) {
    add_channel_entry(directory, kChannelDevices[number],
                      {.mode = S_IFCHR | 0666, .device = makedev(kChannelMajor, number)});
  }
}

Outcome answer_channel_call(Thread& thread, const Arguments& call) {
  CHECK(call.as_int(0) == kChannelOption);
  const auto request = static_cast<ChannelRequest>(call[1]);
  if (request == ChannelRequest::draw) {
    return write_value(thread.tracee(), call[2], draw_for(thread));
  }
  Bytes bytes(std::min<std::uint64_t>(call[3], kMaxMessageBytes + 1), '\0');
  if (!bytes.empty() && !thread.tracee().read(call[2], bytes)) return -EFAULT;
  Channel* const channel = channel_of(thread);
  if (request == ChannelRequest::send_message) {
    if (channel != nullptr) channel->send_message(bytes);
    return 0;
  }
  if (request != ChannelRequest::stop_faults) return -EINVAL;
  return channel == nullptr || channel->stop_faults(bytes) ? 0 : -EINVAL;
}

std::optional<BytesView> sdk_file(std::string_view path) {
  if (path == kSdkLibrary) return BytesView(+_binary_voidstar_so_start, +_binary_voidstar_so_end);
  if (path == kStopFaultsProgram) {
    return BytesView(+_binary_stop_faults_start, +_binary_stop_faults_end);
  }
  return std::nullopt;
}

bool is_above_sdk_files(std::string_view path) {
  return path == "/usr" || path == "/usr/lib";
}

}  // namespace keelson::packaged
