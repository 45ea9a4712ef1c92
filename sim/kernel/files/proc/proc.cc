// Tested by tests/sim/kernel/both/proc_checks.py.
//
// Inodes hold the ids of processes and no references: a process may end while they are open.
#include "sim/kernel/files/proc/proc.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/files/mounts.h"
#include "sim/kernel/files/open_file.h"
#include "sim/kernel/files/proc/machine_files.h"
#include "sim/kernel/files/proc/proc_files.h"

namespace keelson::packaged {

namespace {

using Text = std::optional<std::string>;

constexpr mode_t kProcDirectory = S_IFDIR | 0555;
constexpr mode_t kProcFile = S_IFREG | 0444;
constexpr mode_t kProcLink = S_IFLNK | 0777;

// Whom a directory such as /proc/7/task/8 describes.
struct Subject {
  // Null if it is gone.
  Process* process() const { return kernel->find_process(process_id); }

  Kernel* kernel;
  int process_id;
  int thread_id = 0;  // 0: the whole process.
};

// Returns -1 unless the name is a number as the kernel prints it.
int number_in(std::string_view name) {
  int number = -1;
  std::from_chars(name.data(), name.data() + name.size(), number);
  return std::to_string(number) == name ? number : -1;
}

template <typename Map>
std::vector<std::string> ids_as_names(const Map& by_id) {
  std::vector<std::string> names;
  for (const auto& [id, each] : by_id) names.push_back(std::to_string(id));
  return names;
}

Generated constant_text(std::string text) {
  return {.text = [text = std::move(text)](const Thread&) { return Text(text); }};
}

Generated mount_table(bool is_detailed) {
  return {.text = [is_detailed](const Thread& reader) {
    return Text(Mounts::table(is_detailed, &reader.kernel.files().mounts()));
  }};
}

// A link that leads to a file itself, even if that has no name any more.
Generated jumping_link(Subject subject, const std::function<LinkPtr(Process&)>& target) {
  const auto jump = [subject, target]() -> LinkPtr {
    Process* const process = subject.process();
    return process != nullptr && !process->has_ended() ? target(*process) : nullptr;
  };
  return {.text =
              [jump](const Thread& reader) {
                const LinkPtr link = jump();
                return link ? Text(link->shown_path(reader.process.paths.root.get()))
                            : std::nullopt;
              },
          .jump = jump};
}

LinkPtr link_or_null(Process& process, const std::shared_ptr<Description>& description) {
  return description ? process.kernel.files().mounts().link_of(description) : nullptr;
}

Generated descriptor_info(Subject subject, int number) {
  return {.text = [subject, number](const Thread&) -> Text {
    Process* const process = subject.process();
    const auto open = process != nullptr ? process->descriptors.find_any(number) : nullptr;
    if (!open) return std::nullopt;
    const int flags = open->flags | (process->descriptors.closes_on_exec(number) ? O_CLOEXEC : 0);
    return fmt::format("pos:\t{}\nflags:\t0{:o}\nmnt_id:\t1\n",
                       std::max<Outcome>(open->seek(0, SEEK_CUR), 0), flags);
  }};
}

// /proc/PID/fd, or else /proc/PID/fdinfo.
Generated descriptors_directory(Subject subject, bool has_links) {
  Generated directory;
  directory.names = [subject] {
    std::vector<std::string> names;
    if (const Process* const process = subject.process()) {
      for (const int number : process->descriptors.numbers())
        names.push_back(std::to_string(number));
    }
    return names;
  };
  directory.child = [subject, has_links](const Inode& above, std::string_view name) -> InodePtr {
    const int number = number_in(name);
    const Process* const process = subject.process();
    const auto open = process != nullptr ? process->descriptors.find_any(number) : nullptr;
    if (!open) return nullptr;
    if (!has_links)
      return generated_entry(above, name, kProcFile, descriptor_info(subject, number));
    const mode_t mode =
        S_IFLNK | (open->is_readable() ? 0500 : 0) | (open->is_writable() ? 0300 : 0);
    return generated_entry(above, name, mode, jumping_link(subject, [number](Process& its) {
                             return link_or_null(its, its.descriptors.find_any(number));
                           }));
  };
  return directory;
}

Generated network_directory(Kernel& kernel) {
  Generated directory;
  directory.names = [&kernel] { return kernel.files().proc_net.names; };
  directory.child = [&kernel](const Inode& above, std::string_view name) -> InodePtr {
    if (std::ranges::count(kernel.files().proc_net.names, name) == 0) return nullptr;
    const auto text = [file = std::string(name)](const Thread& reader) {
      return reader.kernel.files().proc_net.text(file);
    };
    return generated_entry(above, name, kProcFile, {.text = text});
  };
  return directory;
}

Generated process_directory(Subject subject);

Generated threads_directory(Subject subject) {
  Generated directory;
  directory.names = [subject] {
    const Process* const process = subject.process();
    return process != nullptr ? ids_as_names(process->threads()) : std::vector<std::string>();
  };
  directory.child = [subject](const Inode& above, std::string_view name) -> InodePtr {
    const Subject thread{subject.kernel, subject.process_id, number_in(name)};
    Process* const process = subject.process();
    if (process == nullptr || process->find_thread(thread.thread_id) == nullptr) return nullptr;
    return generated_entry(above, name, kProcDirectory, process_directory(thread));
  };
  return directory;
}

InodePtr process_text_file(Subject subject, const Inode& above, std::string_view name) {
  if (std::ranges::count(process_file_names(), name) == 0) return nullptr;
  Generated content;
  content.text = [subject, file = std::string(name)](const Thread&) -> Text {
    Process* const process = subject.process();
    const Thread* const thread =
        process != nullptr ? process->find_thread(subject.thread_id) : nullptr;
    if (process == nullptr || (subject.thread_id != 0 && thread == nullptr)) return std::nullopt;
    return process_file(*process, thread, file);
  };
  if (!is_process_setting(name)) return generated_entry(above, name, kProcFile, std::move(content));
  content.write = [subject, file = std::string(name)](Thread& writer, BytesView bytes) -> Outcome {
    Process* const process = subject.process();
    if (process == nullptr) return -ESRCH;
    const int thread_id = subject.thread_id != 0 ? subject.thread_id : subject.process_id;
    return change_process_setting(writer, *process, process->find_thread(thread_id), file, bytes);
  };
  return generated_entry(above, name, S_IFREG | 0644, std::move(content));
}

InodePtr process_entry(Subject subject, const Inode& above, std::string_view name) {
  const auto entry = [&](mode_t mode, Generated content) {
    return generated_entry(above, name, mode, std::move(content));
  };
  const auto link = [&](const std::function<LinkPtr(Process&)>& target) {
    return entry(kProcLink, jumping_link(subject, target));
  };
  if (subject.process() == nullptr) return nullptr;
  if (name == "cwd") return link([](Process& its) { return its.paths.working_directory; });
  if (name == "root") return link([](Process& its) { return its.paths.root; });
  if (name == "exe") return link([](Process& its) { return link_or_null(its, its.program_file); });
  if (name == "fd") return entry(S_IFDIR | 0500, descriptors_directory(subject, true));
  if (name == "fdinfo") return entry(kProcDirectory, descriptors_directory(subject, false));
  if (name == "mounts") return entry(kProcFile, mount_table(false));
  if (name == "mountinfo") return entry(kProcFile, mount_table(true));
  if (name == "net") return entry(kProcDirectory, network_directory(*subject.kernel));
  if (name == "task" && subject.thread_id == 0)
    return entry(kProcDirectory, threads_directory(subject));
  return process_text_file(subject, above, name);
}

Generated process_directory(Subject subject) {
  Generated directory;
  directory.names = [] {
    std::vector<std::string> names = process_file_names();
    names.insert(names.end(),
                 {"cwd", "exe", "fd", "fdinfo", "mountinfo", "mounts", "net", "root", "task"});
    std::ranges::sort(names);
    return names;
  };
  directory.child = [subject](const Inode& above, std::string_view name) {
    return process_entry(subject, above, name);
  };
  return directory;
}

// The id of a thread can be looked up too, although it is not listed.
InodePtr process_by_id(const Inode& above, std::string_view name) {
  Kernel& kernel = above.volume.context.kernel();
  int id = number_in(name);
  // In a container, scripts reach the output of the first process as /proc/1/fd/1.
  const auto oldest = kernel.processes().begin();
  if (id == 1 && oldest != kernel.processes().end() && oldest->second->job.program.container) {
    id = oldest->first;
  }
  for (const auto& [process_id, process] : kernel.processes()) {
    if (process_id != id && process->find_thread(id) == nullptr) continue;
    InodePtr inode =
        generated_entry(above, name, kProcDirectory,
                        process_directory({&kernel, process_id, process_id == id ? 0 : id}));
    inode->attributes().user = process->credentials.user.effective;
    inode->attributes().group = process->credentials.group.effective;
    return inode;
  }
  if (id != 1) return nullptr;
  return generated_entry(above, name, kProcDirectory, fixed_directory(init_files(), 0444));
}

InodePtr proc_entry(const Inode& above, std::string_view name) {
  const auto entry = [&](mode_t mode, Generated content) {
    return generated_entry(above, name, mode, std::move(content));
  };
  const auto own_process = [](const Thread& reader) {
    return Text(std::to_string(reader.process.id));
  };
  const auto own_thread = [](const Thread& reader) {
    return Text(fmt::format("{}/task/{}", reader.process.id, reader.id));
  };
  if (number_in(name) > 0) return process_by_id(above, name);
  if (name == "self") return entry(kProcLink, {.text = own_process});
  if (name == "thread-self") return entry(kProcLink, {.text = own_thread});
  if (name == "mounts") return entry(kProcLink, constant_text("self/mounts"));
  if (name == "net") return entry(kProcLink, constant_text("self/net"));
  if (name == "sys") return entry(kProcDirectory, fixed_directory(sysctl_files(), 0644));
  return fixed_directory(proc_machine_files(), 0444).child(above, name);
}

// The network stack is made after the file system, so this asks for its files when they are used.
Generated interfaces_directory(Kernel& kernel) {
  const auto current = [&kernel] {
    std::map<std::string, Generated> interfaces;
    for (const auto& [interface, texts] : kernel.files().sys_class_net) {
      std::map<std::string, Generated> files;
      for (const auto& [name, text] : texts) files[name] = constant_text(text);
      interfaces[interface] = directory_of(std::move(files));
    }
    return directory_of(std::move(interfaces));
  };
  return {.names = [current] { return current().names(); },
          .child = [current](const Inode& above,
                             std::string_view name) { return current().child(above, name); }};
}

}  // namespace

InodePtr make_proc(Volume& volume) {
  const auto names = [&kernel = volume.context.kernel()] {
    std::vector<std::string> all = fixed_directory(proc_machine_files(), 0444).names();
    all.insert(all.end(), {"mounts", "net", "self", "sys", "thread-self"});
    const auto oldest = kernel.processes().begin();
    if (oldest->first != 1 && !oldest->second->job.program.container) all.emplace_back("1");
    std::ranges::copy(ids_as_names(kernel.processes()), std::back_inserter(all));
    return all;
  };
  return generated_root(volume, {.names = names, .child = proc_entry});
}

InodePtr make_sys(Volume& volume) {
  Kernel& kernel = volume.context.kernel();
  return generated_root(volume, with_directory(sys_directory(kernel.resources), "class/net",
                                               interfaces_directory(kernel)));
}

InodePtr make_cgroup(Volume& volume) {
  return generated_root(volume, fixed_directory(cgroup_files(), 0644));
}

}  // namespace keelson::packaged
