// Tested by tests/sim/kernel/both/proc_checks.py.
#include "sim/kernel/files/terminal.h"

#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>
#include <termios.h>

#include <cstddef>
#include <deque>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/files/mounts.h"
#include "sim/kernel/files/names.h"
#include "sim/kernel/tracing/memory.h"
#include "sim/kernel/tracing/tracee.h"

namespace keelson::packaged {

namespace {

static_assert(sizeof(TerminalSettings) == _IOC_SIZE(kTcGets2));

// The older requests do not state a size.
std::size_t bytes_of_settings(std::uint64_t request) {
  return _IOC_SIZE(request) == 0 ? offsetof(TerminalSettings, input_speed)
                                 : sizeof(TerminalSettings);
}

// `code` has the bits of CBAUD. One code stands for the `other` speed.
std::uint32_t baud_of(std::uint32_t code, std::uint32_t other) {
  constexpr std::uint32_t kSlow[] = {0,   50,   75,   110,  134,  150,  200,   300,
                                     600, 1200, 1800, 2400, 4800, 9600, 19200, 38400};
  const std::uint32_t fast[] = {other,   57600,   115200,  230400,  460800,  500000,
                                576000,  921600,  1000000, 1152000, 1500000, 2000000,
                                2500000, 3000000, 3500000, 4000000};
  return (code & CBAUDEX) == 0 ? kSlow[code % 16] : fast[code % 16];
}

}  // namespace

// Both ends share this state.
struct Terminal {
  static constexpr std::size_t kBufferBytes = 4096;

  bool is_canonical() const { return (settings.local & ICANON) != 0; }
  bool takes_input() const { return input_bytes + input.size() < kBufferBytes; }
  bool takes_output() const { return output.size() < 4 * kBufferBytes; }

  void show(char byte) {
    if (byte == '\n' && (settings.output & (OPOST | ONLCR)) == (OPOST | ONLCR)) output += '\r';
    output += byte;
  }

  void type(char byte) {
    if (byte == '\r' && (settings.input & ICRNL) != 0) byte = '\n';
    const bool ends_file = is_canonical() && byte == settings.characters[VEOF];
    if (!ends_file && (settings.local & ECHO) != 0 && takes_output()) show(byte);
    if (!ends_file && line.size() < kBufferBytes) line += byte;
    if (ends_file || byte == '\n' || !is_canonical()) end_line();
  }

  void end_line() {
    input_bytes += line.size();
    input.push_back(std::exchange(line, {}));
  }

  void drop_input() {
    line.clear();
    input.clear();
    input_bytes = 0;
  }

  void tell_ends(std::uint32_t events) const {
    for (Description* const end : ends) end->changed(events);
  }

  LinkPtr name;  // Null once the master is closed.
  TerminalSettings settings;
  winsize window = {};
  bool is_locked = true;
  bool was_opened = false;
  Bytes line;               // It is not complete yet.
  std::deque<Bytes> input;  // Lines; an empty one is the end of the file.
  std::size_t input_bytes = 0;
  Bytes output;
  std::vector<Description*> ends;
};

namespace {

class TerminalEnd final : public OpenFile {
 public:
  TerminalEnd(LinkPtr link, int its_flags, std::shared_ptr<Terminal> terminal, bool is_master)
      : OpenFile(std::move(link), its_flags),
        terminal_(std::move(terminal)),
        is_master_(is_master) {
    terminal_->ends.push_back(this);
    terminal_->was_opened |= !is_master;
  }

  ~TerminalEnd() override {
    std::erase(terminal_->ends, this);
    if (is_master_) {
      const LinkPtr name = std::move(terminal_->name);
      if (!name->is_removed) remove_name(name);
    }
    terminal_->tell_ends(EPOLLHUP | EPOLLIN);
  }

  Outcome read(Thread&, std::span<char> into) override {
    const Outcome size = into.empty() ? 0 : is_master_ ? read_output(into) : read_input(into);
    if (size > 0) terminal_->tell_ends(EPOLLOUT);
    return size;
  }

  Outcome write(Thread&, BytesView bytes) override {
    if (!terminal_->name) return -EIO;
    std::size_t size = 0;
    for (; size < bytes.size() && has_room(); ++size) {
      is_master_ ? terminal_->type(bytes[size]) : terminal_->show(bytes[size]);
    }
    if (size == 0 && !bytes.empty()) return -EAGAIN;
    terminal_->tell_ends(EPOLLIN);
    return static_cast<Outcome>(size);
  }

  Outcome ioctl(Thread& thread, std::uint64_t request, std::uint64_t argument) override;

  std::uint32_t ready() const override {
    const bool has_bytes = is_master_ ? !terminal_->output.empty() : !terminal_->input.empty();
    std::uint32_t events = is_hung_up() ? std::uint32_t{EPOLLHUP} : 0;
    if (has_bytes || !terminal_->name) events |= EPOLLIN | EPOLLRDNORM;
    if (has_room()) events |= EPOLLOUT | EPOLLWRNORM;
    return events;
  }

  bool can_be_polled() const override { return true; }

 private:
  bool has_room() const {
    return is_master_ ? terminal_->takes_input() : terminal_->takes_output();
  }
  bool is_hung_up() const {
    return is_master_ ? terminal_->was_opened && terminal_->ends.size() == 1 : !terminal_->name;
  }

  Outcome read_output(std::span<char> into) {
    if (terminal_->output.empty()) return is_hung_up() ? -EIO : -EAGAIN;
    const std::size_t size = terminal_->output.copy(into.data(), into.size());
    terminal_->output.erase(0, size);
    return static_cast<Outcome>(size);
  }

  Outcome read_input(std::span<char> into) {
    std::deque<Bytes>& input = terminal_->input;
    if (is_hung_up()) return 0;
    if (input.empty()) return -EAGAIN;
    std::size_t size = 0;
    do {
      const std::size_t part = input.front().copy(into.data() + size, into.size() - size);
      size += part;
      if (input.front().erase(0, part).empty()) input.pop_front();
    } while (!terminal_->is_canonical() && !input.empty() && size < into.size());
    CHECK(size <= terminal_->input_bytes);
    terminal_->input_bytes -= size;
    return static_cast<Outcome>(size);
  }

  const std::shared_ptr<Terminal> terminal_;
  const bool is_master_;
};

Outcome TerminalEnd::ioctl(Thread& thread, std::uint64_t request, std::uint64_t argument) {
  const Tracee& tracee = thread.tracee();
  const auto set = [&]<typename Value>(Value& value) -> Outcome {
    const auto given = read_value<Value>(tracee, argument);
    if (given) value = *given;
    return given ? 0 : -EFAULT;
  };
  Terminal& terminal = *terminal_;
  if (!terminal.name) return -EIO;
  switch (request) {
    case TCGETS:
    case kTcGets2:
      return terminal.settings.get(tracee, request, argument);
    case TCSETSF:
    case kTcSetsF2:
      terminal.drop_input();
      [[fallthrough]];
    case TCSETS:
    case TCSETSW:
    case kTcSets2:
    case kTcSetsW2:
      return terminal.settings.set(tracee, request, argument);
    case TIOCGWINSZ:
      return write_value(tracee, argument, terminal.window);
    case TIOCSWINSZ:
      return set(terminal.window);
    case TCFLSH:
      if (!is_master_ && argument != TCOFLUSH) terminal.drop_input();
      return 0;
    case TCSBRK:
      return 0;
    case FIONREAD:
      return write_value(
          tracee, argument,
          static_cast<int>(is_master_ ? terminal.output.size() : terminal.input_bytes));
    case TIOCGPTN:
      if (!is_master_) return -ENOTTY;
      return write_value(tracee, argument, minor(terminal.name->inode->attributes().device));
    case TIOCSPTLCK: {
      int locks = 0;
      const Outcome outcome = is_master_ ? set(locks) : -ENOTTY;
      if (outcome == 0) terminal.is_locked = locks != 0;
      return outcome;
    }
    case TIOCSCTTY:
      return kernel_.unsupported("controlling terminals", -EPERM);
    default:
      return -ENOTTY;
  }
}

}  // namespace

Outcome open_terminal_master(Thread& thread, const LinkPtr& link, int flags,
                             std::shared_ptr<Description>& opened) {
  constexpr unsigned kMaxTerminals = 256, kTerminalGroup = 5;
  Place place{.directory = thread.kernel.files().mounts().terminals()};
  unsigned number = 0;
  while (place.directory->children.contains(std::to_string(number))) ++number;
  if (number >= kMaxTerminals) return -ENOSPC;
  place.name = std::to_string(number);
  add_name(place, place.directory->inode->volume.make_inode(
                      {.mode = S_IFCHR | 0620,
                       .user = thread.process.credentials.user.files,
                       .group = kTerminalGroup,
                       .device = makedev(kTerminalDevices, number)}));
  const auto terminal = std::make_shared<Terminal>();
  terminal->name = place.link;
  place.link->inode->terminal = terminal;
  opened = std::make_shared<TerminalEnd>(link, flags, terminal, true);
  return 0;
}

Outcome open_terminal(const LinkPtr& link, int flags, std::shared_ptr<Description>& opened) {
  const std::shared_ptr<Terminal> terminal = link->inode->terminal.lock();
  if (!terminal || !terminal->name || terminal->is_locked) return -EIO;
  opened = std::make_shared<TerminalEnd>(link, flags, terminal, false);
  return 0;
}

Outcome TerminalSettings::get(const Tracee& tracee, std::uint64_t request,
                              std::uint64_t address) const {
  const BytesView bytes(reinterpret_cast<const char*>(this), bytes_of_settings(request));
  return tracee.write(address, bytes) ? 0 : -EFAULT;
}

Outcome TerminalSettings::set(const Tracee& tracee, std::uint64_t request, std::uint64_t address) {
  TerminalSettings given = *this;
  const std::span<char> bytes(reinterpret_cast<char*>(&given), bytes_of_settings(request));
  if (!tracee.read(address, bytes)) return -EFAULT;
  *this = given;
  const std::uint32_t input_code = control >> 16 & CBAUD;
  output_speed = baud_of(control & CBAUD, output_speed);
  input_speed = input_code == 0 ? output_speed : baud_of(input_code, input_speed);
  return 0;
}

}  // namespace keelson::packaged
