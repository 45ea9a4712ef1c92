// Tested by tests/sim/kernel/debugger_test.py.
#include "sim/kernel/debugger/gdb_server.h"

#include <fmt/format.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/user.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstring>
#include <filesystem>

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "sim/kernel/container.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"

namespace keelson::packaged {

namespace {

constexpr std::size_t kMostOctets = 0x2000;  // Of memory in one packet.

std::string from_hex(std::string_view text) {
  std::string octets;
  for (std::size_t i = 0; i + 1 < text.size(); i += 2) {
    unsigned value = 0;
    std::from_chars(text.data() + i, text.data() + i + 2, value, 16);
    octets += static_cast<char>(value);
  }
  return octets;
}

// Takes a hexadecimal number, and the sign behind it, from the beginning of the text.
std::uint64_t take_number(std::string_view& text) {
  std::uint64_t number = 0;
  const char* const end = std::from_chars(text.data(), text.data() + text.size(), number, 16).ptr;
  const auto taken = static_cast<std::size_t>(end - text.data());
  text.remove_prefix(std::min(taken + 1, text.size()));
  return number;
}

// A thread's registers in gdb's order for x86-64.
class Registers {
 public:
  explicit Registers(const Tracee& tracee) : id_(tracee.id()) {
    tracee.stop_for_ptrace();
    CHECK(ptrace(PTRACE_GETREGS, id_, nullptr, &general_) == 0);
    CHECK(ptrace(PTRACE_GETFPREGS, id_, nullptr, &floats_) == 0);
  }
  std::string read() {
    std::string octets;
    visit([&](void* place, std::size_t size, std::size_t width) {
      octets.append(static_cast<const char*>(place), size).append(width - size, '\0');
    });
    return octets;
  }
  void write(Tracee& tracee, std::string_view octets) {
    visit([&](void* place, std::size_t size, std::size_t width) {
      if (octets.size() >= width) std::memcpy(place, octets.data(), size);
      octets.remove_prefix(std::min(width, octets.size()));
    });
    tracee.set_registers(general_);
    CHECK(ptrace(PTRACE_SETFPREGS, id_, nullptr, &floats_) == 0);
  }

 private:
  // Tells of each register where it is, its size there, and its size for gdb.
  template <typename Visitor>
  void visit(const Visitor& visitor) {
    user_regs_struct& all = general_;
    for (auto* const each :
         {&all.rax, &all.rbx, &all.rcx, &all.rdx, &all.rsi, &all.rdi, &all.rbp, &all.rsp, &all.r8,
          &all.r9, &all.r10, &all.r11, &all.r12, &all.r13, &all.r14, &all.r15, &all.rip}) {
      visitor(each, 8, 8);
    }
    for (auto* const each : {&all.eflags, &all.cs, &all.ss, &all.ds, &all.es, &all.fs, &all.gs}) {
      visitor(each, 4, 4);
    }
    for (std::size_t i = 0; i < 8; ++i) visitor(&floats_.st_space[4 * i], 10, 10);
    visitor(&floats_.cwd, 2, 4);
    visitor(&floats_.swd, 2, 4);
    visitor(&floats_.ftw, 2, 4);
    std::uint32_t nothing[4] = {};  // Where the last instruction with such a number was.
    for (auto& each : nothing) visitor(&each, 4, 4);
    visitor(&floats_.fop, 2, 4);
    for (std::size_t i = 0; i < 16; ++i) visitor(&floats_.xmm_space[4 * i], 16, 16);
    visitor(&floats_.mxcsr, 4, 4);
    for (auto* const each : {&all.orig_rax, &all.fs_base, &all.gs_base}) visitor(each, 8, 8);
  }

  const pid_t id_;
  user_regs_struct general_ = {};
  user_fpregs_struct floats_ = {};
};

// Of a longer text, the part that gdb asks for by "offset,size".
std::string part_of(const std::string& whole, std::string_view range) {
  const std::uint64_t begin = take_number(range), size = take_number(range);
  if (begin >= whole.size()) return "l";
  std::string part = begin + size < whole.size() ? "m" : "l";
  for (const char octet : whole.substr(begin, size)) {
    const bool is_special = octet == '#' || octet == '$' || octet == '}' || octet == '*';
    if (is_special) part += '}';
    part += is_special ? static_cast<char>(octet ^ 0x20) : octet;
  }
  return part;
}

std::string temporary_root() {
  return std::filesystem::temp_directory_path() / fmt::format("keelson-gdb-{}.root", getpid());
}

}  // namespace

std::string root_on_host(const Process& process) {
  const auto& container = process.job.program.container;
  if (!container) return process.kernel.root;
  container->files.link_into(temporary_root());
  return temporary_root();
}

void remove_root_on_host() {
  std::error_code ignored;
  std::filesystem::remove_all(temporary_root(), ignored);
}

std::string program_on_host(const Process& process) {
  const std::string root = root_on_host(process);
  const std::string in_root = root + process.executable;
  const bool is_in_root = root != "/" && access(in_root.c_str(), F_OK) == 0;
  return is_in_root ? in_root : process.executable;
}

GdbServer::~GdbServer() {
  close(connection_);
}

std::optional<std::string> GdbServer::read_packet() {
  std::string text;
  const auto next = [&]() -> std::optional<char> {
    char octet = 0;
    ssize_t size = 0;
    while ((size = recv(connection_, &octet, 1, 0)) < 0 && errno == EINTR) continue;
    return size == 1 ? std::optional(octet) : std::nullopt;
  };
  auto octet = next();
  while (octet && *octet != '$') octet = next();
  for (octet = next(); octet && *octet != '#'; octet = next()) text += *octet;
  // The connection is one within this computer: the sum is right.
  if (!next() || !next()) return std::nullopt;
  if (acknowledges_) (void)::send(connection_, "+", 1, MSG_NOSIGNAL);
  return text;
}

void GdbServer::send(std::string_view text) {
  unsigned sum = 0;
  for (const char octet : text) sum += static_cast<unsigned char>(octet);
  const std::string packet = fmt::format("${}#{:02x}", text, sum & 0xff);
  for (std::size_t sent = 0; sent < packet.size();) {
    const ssize_t size =
        ::send(connection_, packet.data() + sent, packet.size() - sent, MSG_NOSIGNAL);
    if (size < 0 && errno != EINTR) return;  // The next read tells that gdb has gone.
    if (size > 0) sent += static_cast<std::size_t>(size);
  }
}

bool GdbServer::is_interrupted() {
  constexpr char kCtrlC = 3;
  char octet = 0;
  return recv(connection_, &octet, 1, MSG_DONTWAIT) == 1 && octet == kCtrlC;
}

std::string GdbServer::stop_text() const {
  return fmt::format("T{:02x}thread:{:x};", signal_, stopped_);
}

void GdbServer::tell_end(int wait_status) {
  if (!std::exchange(waits_for_stop_, false)) return;
  const int signal = wait_status & 0x7f;
  send(signal != 0 ? fmt::format("X{:02x}", signal)
                   : fmt::format("W{:02x}", wait_status >> 8 & 0xff));
}

GdbServer::Order GdbServer::serve(Thread& thread, int signal) {
  signal_ = signal;
  stopped_ = selected_ = thread.id;
  if (std::exchange(waits_for_stop_, false)) send(stop_text());
  while (const auto packet = read_packet()) {
    std::string_view question = *packet;
    const bool is_continued = question.starts_with("vCont;");
    if (is_continued) question.remove_prefix(std::strlen("vCont;"));
    if (question == "k" || question.starts_with("vKill")) return {Order::Kind::end};
    if (question.starts_with('D')) {
      send("OK");
      return {Order::Kind::leave};
    }
    // Signals come from the simulation alone: C and S, which bring one, are like c and s.
    const char order = question.empty() ? '\0' : static_cast<char>(question.front() | 0x20);
    const bool is_order = is_continued || question == "c" || question == "s";
    if (is_order && (order == 'c' || order == 's')) {
      waits_for_stop_ = true;
      if (order == 'c') return {Order::Kind::run};
      const std::size_t colon = question.find(':');
      if (colon == std::string_view::npos) return {Order::Kind::step, selected_};
      question.remove_prefix(colon + 1);
      return {Order::Kind::step, static_cast<int>(take_number(question))};
    }
    send(answer(thread.process, question));
    if (question == "QStartNoAckMode") acknowledges_ = false;
  }
  return {Order::Kind::leave};
}

std::string GdbServer::answer(Process& process, std::string_view question) {
  if (question.empty()) return "";
  const char kind = question.front();
  if (kind == 'q') return answer_query(process, question);
  if (question == "QStartNoAckMode") return "OK";
  if (question == "vCont?") return "vCont;c;C;s;S";
  if (question == "?") return stop_text();
  const Thread* const selected = process.find_thread(selected_);
  if (selected == nullptr) return "E01";
  Tracee& tracee = selected->tracee();
  question.remove_prefix(1);
  switch (kind) {
    case 'H': {  // 0 and -1 are any thread.
      question.remove_prefix(std::min<std::size_t>(1, question.size()));
      const int wanted =
          question.starts_with('-') ? stopped_ : static_cast<int>(take_number(question));
      selected_ = wanted == 0 ? stopped_ : wanted;
      return process.find_thread(selected_) != nullptr ? "OK" : "E01";
    }
    case 'T':
      return process.find_thread(static_cast<int>(take_number(question))) != nullptr ? "OK" : "E01";
    case 'g':
      return to_hex(Registers(tracee).read());
    case 'G':
      Registers(tracee).write(tracee, from_hex(question));
      return "OK";
    case 'm': {
      const std::uint64_t address = take_number(question);
      std::string octets(std::min<std::uint64_t>(take_number(question), kMostOctets), '\0');
      return tracee.read(address, octets) ? to_hex(octets) : "E14";
    }
    case 'M': {
      const std::uint64_t address = take_number(question);
      (void)take_number(question);
      std::string there(1, '\0');
      if (!tracee.read(address, there)) return "E14";
      covered_.erase(address);
      if (question == "cc") covered_[address] = static_cast<std::uint8_t>(there.front());  // int3
      tracee.change_code(address, from_hex(question));
      return "OK";
    }
    default:
      return "";  // gdb takes that for "not known here".
  }
}

std::optional<std::uint8_t> GdbServer::byte_under_breakpoint(std::uint64_t address) const {
  const auto found = covered_.find(address);
  return found == covered_.end() ? std::nullopt : std::optional(found->second);
}

std::string GdbServer::answer_query(Process& process, std::string_view question) const {
  constexpr std::string_view kFile = "qXfer:exec-file:read:", kVector = "qXfer:auxv:read::",
                             kAbout = "qThreadExtraInfo,";
  if (question.starts_with("qSupported")) {
    return "PacketSize=4100;QStartNoAckMode+;qXfer:exec-file:read+;qXfer:auxv:read+";
  }
  if (question == "qAttached") return "1";
  if (question == "qC") return fmt::format("QC{:x}", stopped_);
  if (question == "qsThreadInfo") return "l";
  if (question == "qfThreadInfo") {
    std::string ids;
    for (const auto& [id, thread] : process.threads()) {
      if (!thread->is_over) ids += fmt::format("{}{:x}", ids.empty() ? "m" : ",", id);
    }
    return ids;
  }
  if (question.starts_with(kAbout)) {
    question.remove_prefix(kAbout.size());
    Thread* const thread = process.find_thread(static_cast<int>(take_number(question)));
    return thread == nullptr ? "E01" : to_hex(thread->occupation());
  }
  if (question.starts_with(kFile)) {
    question.remove_prefix(question.rfind(':') + 1);
    return part_of(program_on_host(process), question);
  }
  if (question.starts_with(kVector)) {
    question.remove_prefix(kVector.size());
    return part_of(process.loaded.auxiliary_vector, question);
  }
  return "";
}

}  // namespace keelson::packaged
