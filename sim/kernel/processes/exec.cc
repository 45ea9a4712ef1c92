// Tested by tests/sim/kernel/both/process_checks.py and tests/scenarios/compose/test_privileges.py.
#include "sim/kernel/processes/exec.h"

#include <fmt/format.h>
#include <linux/capability.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/caller.h"
#include "sim/kernel/core/injection.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/core/process.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/files/inode.h"
#include "sim/kernel/files/open_file.h"
#include "sim/kernel/processes/elf.h"
#include "sim/kernel/tracing/abilities.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

// The users and capabilities that a process has after execve(), as capabilities(7) says.

struct FileCapabilities {
  std::uint64_t permitted = 0;
  std::uint64_t inheritable = 0;
  bool is_effective = false;
};

std::optional<FileCapabilities> capabilities_of(const Description& file) {
  const auto* const open = dynamic_cast<const OpenFile*>(&file);
  if (open == nullptr) return std::nullopt;
  const auto& extended = open->inode().attributes().extended;
  const auto found = extended.find(kCapabilitiesAttribute);
  if (found == extended.end() || found->second.size() < XATTR_CAPS_SZ_1) return std::nullopt;
  // The first revision has only the low half of each set.
  vfs_cap_data stored = {};
  found->second.copy(reinterpret_cast<char*>(&stored), sizeof stored);
  const auto whole = [](std::uint64_t low, std::uint64_t high) {
    return (high << 32 | low) & Capabilities::kAll;
  };
  return FileCapabilities{
      .permitted = whole(stored.data[0].permitted, stored.data[1].permitted),
      .inheritable = whole(stored.data[0].inheritable, stored.data[1].inheritable),
      .is_effective = (stored.magic_etc & VFS_CAP_FLAGS_EFFECTIVE) != 0};
}

// Applies the set-user-id and set-group-id bits, and the capabilities of the program's file.
// Nothing: the file needs a capability that the process cannot get, and execve() is EPERM.
std::optional<Credentials> credentials_after_exec(const Process& process, const Description& file) {
  struct stat about = {};
  file.fill(about);
  Credentials own = process.credentials;
  if (!process.gains_no_privileges) {
    if ((about.st_mode & S_ISUID) != 0) own.user.effective = about.st_uid;
    if ((about.st_mode & S_ISGID) != 0) own.group.effective = about.st_gid;
  }
  for (Ids* const ids : {&own.user, &own.group}) ids->saved = ids->files = ids->effective;
  own.keeps_capabilities = false;

  Capabilities& has = own.capabilities;
  const std::optional<FileCapabilities> given = capabilities_of(file);
  FileCapabilities wanted = given.value_or(FileCapabilities{});
  has.permitted = (wanted.permitted & has.bounding) | (wanted.inheritable & has.inheritable);
  if (wanted.is_effective && (wanted.permitted & ~has.permitted) != 0) return std::nullopt;
  if (own.user.real == 0 || (own.user.effective == 0 && !given)) {
    has.permitted = has.bounding;
    wanted.is_effective |= own.user.effective == 0;
  }
  if (process.gains_no_privileges) has.permitted &= process.credentials.capabilities.permitted;
  has.effective = wanted.is_effective ? has.permitted : 0;
  return own;
}

// True if the program has privileges that its user lacks, so that it must distrust its environment.
bool is_secure_execution(const Credentials& own) {
  return own.user.real != own.user.effective || own.group.real != own.group.effective ||
         (own.user.real != 0 && own.capabilities.permitted != 0);
}

constexpr std::uint64_t kProgramAddress = 0x555555554000;
constexpr std::size_t kMostArgumentBytes = 2 << 20;

// Puts the interpreter that a script names before its arguments. `head` is the file's beginning.
Outcome turn_to_interpreter(BytesView head, Command& command) {
  constexpr std::string_view kBlanks = " \t";
  BytesView line = head.substr(2, head.find_first_of(BytesView("\n\0", 2)) - 2);
  line.remove_prefix(std::min(line.find_first_not_of(kBlanks), line.size()));
  line = line.substr(0, line.find_last_not_of(kBlanks) + 1);
  if (line.empty()) return -ENOEXEC;
  const std::string interpreter(line.substr(0, line.find_first_of(kBlanks)));
  command.arguments.front() = command.path;
  if (command.directory != AT_FDCWD && !command.path.starts_with('/')) {
    command.arguments.front() = fmt::format("/dev/fd/{}{}{}", command.directory,
                                            command.path.empty() ? "" : "/", command.path);
  }
  if (line.size() > interpreter.size()) {
    const BytesView option = line.substr(line.find_first_not_of(kBlanks, interpreter.size()));
    command.arguments.emplace(command.arguments.begin(), option);
  }
  command.arguments.insert(command.arguments.begin(), interpreter);
  command.path = interpreter;
  command.directory = AT_FDCWD;
  command.flags = 0;
  return 0;
}

// Follows "#!" lines until it finds an ELF file.
Outcome find_program(Thread& thread, Command& command, ElfFile& program) {
  constexpr int kMostInterpreters = 5;
  for (int depth = 0; depth <= kMostInterpreters; ++depth) {
    std::shared_ptr<Description> file;
    const Outcome opened = thread.kernel.files().open_program(thread, command.directory,
                                                              command.path, command.flags, file);
    if (opened < 0) return opened;
    Bytes head(255, '\0');
    if (const Outcome got = file->read_at(thread, head, 0); got < 0) return got;
    if (!head.starts_with("#!")) return program.read(thread, std::move(file));
    if (const Outcome turned = turn_to_interpreter(head, command); turned < 0) return turned;
  }
  return -ELOOP;
}

Outcome find_loader(Thread& thread, const std::string& path, ElfFile& loader) {
  std::shared_ptr<Description> file;
  const Outcome opened = thread.kernel.files().open_program(thread, AT_FDCWD, path, 0, file);
  if (opened < 0) return opened;
  const Outcome read = loader.read(thread, std::move(file));
  return read == -ENOEXEC ? -ELIBBAD : read;
}

// The leak check stops the program's threads with ptrace(), and fails the program if it cannot.
void switch_off_leak_check(Thread& thread, const ElfFile& program, Command& command) {
  constexpr std::string_view kOptions = "LSAN_OPTIONS=", kOff = "detect_leaks=0";
  std::vector<std::string>& environment = command.environment;
  const bool is_preloaded = std::ranges::any_of(environment, [](const std::string& entry) {
    return entry.starts_with("LD_PRELOAD=") && (entry.contains("asan") || entry.contains("lsan"));
  });
  if (!is_preloaded && !program.checks_for_leaks(thread)) return;
  (void)thread.kernel.unsupported(std::string(kLeakCheck), -ENOSYS);
  const auto given = std::ranges::find_if(
      environment, [&](const std::string& entry) { return entry.starts_with(kOptions); });
  if (given == environment.end()) {
    environment.push_back(fmt::format("{}{}", kOptions, kOff));
  } else if (!given->ends_with(kOff)) {
    *given += fmt::format(":{}", kOff);
  }
}

Bytes joined(const std::vector<std::string>& texts) {
  Bytes all;
  for (const std::string& text : texts) all.append(text).push_back('\0');
  return all;
}

BytesView bytes_of(const std::vector<std::uint64_t>& words) {
  return {reinterpret_cast<const char*>(words.data()), words.size() * sizeof(std::uint64_t)};
}

// `extras` is the address of 16 random bytes, the platform's name and the program's path.
std::vector<std::uint64_t> auxiliary_vector(const Credentials& own, const ElfFile& program,
                                            const ElfFile& loader, std::uint64_t extras) {
  constexpr std::uint64_t kProcessorFeatures = 0x178bfbff;  // Every x86-64 has them in cpuid's edx.
  const bool is_secure = is_secure_execution(own);
  // clang-format off
  return {AT_SYSINFO_EHDR, kVdsoAddress,     AT_MINSIGSTKSZ, getauxval(AT_MINSIGSTKSZ),
          AT_HWCAP, kProcessorFeatures,      AT_PAGESZ, kPageBytes,
          AT_CLKTCK, 100,                    AT_PHDR, program.headers_address(),
          AT_PHENT, sizeof(Elf64_Phdr),      AT_PHNUM, program.header_count(),
          AT_BASE, loader.base(),            AT_FLAGS, 0,
          AT_ENTRY, program.entry(),         AT_UID, own.user.real,
          AT_EUID, own.user.effective,       AT_GID, own.group.real,
          AT_EGID, own.group.effective,      AT_SECURE, is_secure ? 1U : 0U,
          AT_RANDOM, extras,                 AT_PLATFORM, extras + 16,
          AT_EXECFN, extras + 23,            AT_NULL, 0};
  // clang-format on
}

// Lays out the arguments, the environment and the auxiliary vector as the System V ABI says.
Outcome make_stack(Thread& thread, const Command& command, const std::string& path,
                   const ElfFile& program, const ElfFile& loader) {
  LoadedProgram& loaded = thread.process.loaded;
  // Below the stack, the real kernel leaves 128 MiB free.
  const std::uint64_t size =
      std::clamp<rlim_t>(thread.process.limits[RLIMIT_STACK].rlim_cur, 8 << 20, 120 << 20) /
      kPageBytes * kPageBytes;
  loaded.stack_begin = kStackEnd - size;
  const std::uint64_t protection =
      PROT_READ | PROT_WRITE | (program.wants_executable_stack() ? PROT_EXEC : 0);
  const Outcome mapped = call_in_program(
      thread, SYS_mmap,
      {loaded.stack_begin, size, protection,
       MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED | MAP_NORESERVE | MAP_STACK | MAP_GROWSDOWN,
       ~std::uint64_t{0}, 0});
  if (mapped < 0) return mapped;
  loaded.command_line = joined(command.arguments);
  loaded.environment = joined(command.environment);
  Bytes extras(16, '\0');
  thread.kernel.fill_randomly(extras);
  extras += joined({"x86_64", path});
  const Bytes texts = extras + loaded.command_line + loaded.environment + Bytes(8, '\0');
  const std::uint64_t texts_begin = kStackEnd - texts.size();
  std::vector<std::uint64_t> words = {command.arguments.size()};
  std::uint64_t next = texts_begin + extras.size();
  for (const auto* const list : {&command.arguments, &command.environment}) {
    for (const std::string& text : *list)
      words.push_back(std::exchange(next, next + text.size() + 1));
    words.push_back(0);
  }
  loaded.auxiliary_vector =
      bytes_of(auxiliary_vector(thread.process.credentials, program, loader, texts_begin));
  const Bytes lists = Bytes(bytes_of(words)) + loaded.auxiliary_vector;
  loaded.stack_pointer = (texts_begin - lists.size()) / 16 * 16;
  CHECK(thread.tracee().write(texts_begin, texts) &&
        thread.tracee().write(loaded.stack_pointer, lists));
  return 0;
}

// REQUIRES: the thread's real process is empty.
Outcome load(Thread& thread, const Command& command, const std::string& path, ElfFile& program,
             ElfFile& loader) {
  Process& process = thread.process;
  process.program_file = program.file();
  process.executable = program.file()->name();
  const std::string& named = path.empty() ? process.executable : path;
  thread.name = named.substr(named.rfind('/') + 1, 15);
  // With huge pages, the resident size would depend on the free memory of this computer.
  (void)call_in_program(thread, SYS_prctl, {PR_SET_THP_DISABLE, 1});
  const bool is_static = program.interpreter().empty();
  Outcome done = program.load(thread, kProgramAddress);
  if (done == 0 && !is_static) done = loader.load(thread, 0);
  if (done == 0) done = make_stack(thread, command, path, program, loader);
  if (done < 0) return done;
  for (const int resource : {RLIMIT_AS, RLIMIT_DATA, RLIMIT_CPU}) {
    if (process.limits.at(resource).rlim_cur != RLIM_INFINITY) process.enforce_limit(resource);
  }
  user_regs_struct registers = thread.tracee().registers();
  registers.rip = is_static ? program.entry() : loader.entry();
  registers.rsp = process.loaded.stack_pointer;
  registers.orig_rax = ~std::uint64_t{0};
  thread.tracee().set_registers(registers);
  return 0;
}

Outcome call_execve(Thread& thread, const Arguments& call) {
  const std::size_t first = call.number == SYS_execveat ? 1 : 0;
  auto path = read_text(thread.tracee(), call[first]);
  auto arguments = read_texts(thread.tracee(), call[first + 1]);
  auto environment = read_texts(thread.tracee(), call[first + 2]);
  if (!path || !arguments || !environment) return -EFAULT;
  Command command{*std::move(path), *std::move(arguments), *std::move(environment)};
  if (call.number == SYS_execveat) {
    command.directory = call.as_int(0);
    command.flags = call.as_int(4);
  }
  const Outcome executed = execute(thread, std::move(command));
  return executed < 0 ? executed : kIsAnswered;
}

}  // namespace

Outcome execute(Thread& thread, Command command) {
  std::string missing;
  return execute(thread, std::move(command), missing);
}

Outcome execute(Thread& thread, Command command, std::string& missing) {
  Process& process = thread.process;
  const std::string path = command.path;
  if (command.arguments.empty()) command.arguments.emplace_back();
  ElfFile program, loader;
  Outcome found = find_program(thread, command, program);
  if (found == -ENOENT && command.path != path) missing = "its interpreter " + command.path;
  if (found == 0 && !program.interpreter().empty()) {
    found = find_loader(thread, program.interpreter(), loader);
    if (found == -ENOENT) missing = "its loader " + program.interpreter();
  }
  if (found < 0) return found;
  switch_off_leak_check(thread, program, command);
  for (const auto& each : thread.kernel.hooks) {
    each->before_exec(thread, program.file()->name(), command.arguments);
  }
  const std::size_t pointers = 8 * (command.arguments.size() + command.environment.size());
  if (pointers + joined(command.arguments).size() + joined(command.environment).size() >
      kMostArgumentBytes) {
    return -E2BIG;
  }
  const std::optional<Credentials> credentials = credentials_after_exec(process, *program.file());
  if (!credentials) return -EPERM;
  process.wait_until_it_may_run();
  // A new real process takes the place of the old one, whatever threads and memory that has.
  if (process.program_file != nullptr) {
    auto tracee = launch(thread.kernel.clocks.file());
    if (!tracee) {
      thread.kernel.give_up_for_host(tracee.error().message);
      process.end_here(SIGKILL);
    }
    (*tracee)->block_signals(thread.tracee().blocked_signals());
    process.begin_anew(thread, *std::move(tracee));
  }
  // There is no way back from here, on Linux either.
  process.credentials = *credentials;
  if (load(thread, command, path, program, loader) < 0) {
    process.end_here(SIGSEGV, fmt::format("{} could not be loaded", process.executable));
  }
  process.job.observer.on_execution(
      {{process.id, process.parent, process.executable, process.loaded.command_line},
       process.loaded.environment,
       process.paths.working_directory->path(process.paths.root.get())});
  return 0;
}

Calls exec_calls() {
  static constexpr NumberedCall kCalls[] = {{SYS_execve, call_execve}, {SYS_execveat, call_execve}};
  return kCalls;
}

}  // namespace keelson::packaged
