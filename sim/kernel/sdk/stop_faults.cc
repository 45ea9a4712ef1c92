// The program that $ANTITHESIS_STOP_FAULTS names. It is static and uses no C library, so it also
// runs in an image that has no shell.
#include "sim/kernel/sdk/channel_call.h"

using keelson::packaged::channel_call;
using keelson::packaged::ChannelRequest;
using keelson::packaged::raw_call;

namespace {

constexpr char kUsage[] = "usage: keelson-stop-faults SECONDS\n";

bool ask_to_stop(const char* seconds) {
  long size = 0;
  while (seconds[size] != '\0') ++size;
  return channel_call(ChannelRequest::stop_faults, seconds, size) == 0;
}

}  // namespace

// The layout of the stack when a process starts.
struct InitialStack {
  long count;
  const char* arguments[2];
};

extern "C" void stop_faults_main(const InitialStack* stack) {
  const bool is_done = stack->count == 2 && ask_to_stop(stack->arguments[1]);
  if (!is_done) raw_call(SYS_write, 2, reinterpret_cast<long>(kUsage), sizeof kUsage - 1, 0);
  raw_call(SYS_exit_group, is_done ? 0 : 2, 0, 0, 0);
}

__asm__(
    ".pushsection .text\n"
    ".globl _start\n"
    "_start:\n"
    "  mov %rsp, %rdi\n"
    "  call stop_faults_main\n"
    "  ud2\n"
    ".popsection\n");
