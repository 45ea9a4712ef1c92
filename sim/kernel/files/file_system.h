// FileSystem: what paths lead to on a machine.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/kernel/core/description.h"
#include "sim/kernel/core/path_context.h"
#include "sim/kernel/core/upper_layers.h"

namespace keelson::packaged {

class Mounts;
class Observer;
struct Credentials;
struct Program;

// Paths are relative to the descriptor `directory`, which may be AT_FDCWD. Calls may suspend.
class FileSystem {
 public:
  // Mounts the machine's disk and writes Program::files to it. Never suspends.
  FileSystem(Kernel& kernel, const Program& program);
  ~FileSystem();

  // Says which file or mount of the program is impossible, and why. It is empty if all are there.
  const std::string& setup_error() const { return setup_error_; }
  bool has_disk_failed_setup() const { return has_disk_failed_setup_; }

  // The owner has Program::files, and may write to the root folder. It is the user of the first
  // program, unless it was set before.
  void set_owner(const Credentials& owner);
  bool has_owner() const { return has_owner_; }
  // Gives the first process of a program its root and working directory. Its credentials are set.
  Outcome enter(Process& process, const Program& program);
  // Returns the whole content of a file, such as /etc/passwd, without checking permissions. May be
  // called before enter().
  Outcome read_whole(const std::string& path, Bytes& content);
  // The last program has ended while the machine stays up. Hands all that only the page cache has
  // to the disk, without a sync.
  void write_back();

  Outcome open(Thread& thread, int directory, const std::string& path, int flags, mode_t mode,
               std::shared_ptr<Description>& opened);
  // Opens a regular file that the process may execute, for reading and mapping. `at_flags` are
  // those of execveat().
  Outcome open_program(Thread& thread, int directory, const std::string& path, int at_flags,
                       std::shared_ptr<Description>& opened);
  // Returns a file in memory that is in no directory, open for reading and writing.
  std::shared_ptr<Description> make_memory_file(const std::string& name, std::uint64_t size,
                                                BytesView content = {});

  // Creates the inode of a Unix socket, as bind() does. -EADDRINUSE: the name exists.
  Outcome create_socket(Thread& thread, const std::string& path, FileId& created);
  // Finds it for connect(). -ECONNREFUSED: the path leads to no socket.
  Outcome find_socket(Thread& thread, const std::string& path, FileId& found);
  // Returns the kernels that see the file: this one, and all others that have its volume mounted.
  std::vector<Kernel*> kernels_with(const FileId& file);

  // The network stack supplies the files of /proc/net.
  struct ProcNet {
    std::vector<std::string> names;
    std::function<std::optional<std::string>(std::string_view name)> text;
  } proc_net;
  // It also supplies those of /sys/class/net, by their interfaces and names.
  std::map<std::string, std::map<std::string, std::string>> sys_class_net;

  // For the code in this folder.
  Mounts& mounts() { return *mounts_; }

 private:
  void report_open(Thread& thread, int directory, const std::string& path);

  const std::unique_ptr<Mounts> mounts_;
  const std::unique_ptr<Observer> observer_;  // It is that of the first program.
  std::string setup_error_;
  bool has_disk_failed_setup_ = false;
  bool has_owner_ = false;
};

}  // namespace keelson::packaged
