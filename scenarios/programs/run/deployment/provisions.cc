// Tested by tests/scenarios/programs/test_fair_faults.py.
#include "scenarios/programs/run/deployment/provisions.h"

#include <memory>
#include <utility>

#include "sim/disk/sim_disk.h"
#include "sim/kernel/channel.h"
#include "sim/kernel/inspection.h"

namespace keelson::programs {

namespace {

class ChangeRecorder final : public packaged::Observer {
 public:
  ChangeRecorder(std::set<std::string>& paths, std::function<bool()> is_on)
      : paths_(paths), is_on_(std::move(is_on)) {}

  bool watches_changes() const override { return is_on_(); }
  void on_change(const std::string& path) override { paths_.insert(path); }

 private:
  std::set<std::string>& paths_;
  const std::function<bool()> is_on_;
};

// Paths on a disk have no leading slash, and the root directory is "".
std::string parent_on_disk(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  return slash == std::string::npos ? "" : path.substr(0, slash);
}

void remove_entry(const std::string& path, sim::DiskContent& content) {
  const auto is_meant = [&](const std::string& each) {
    return each == path || each.starts_with(path + "/");
  };
  std::erase_if(content.files, [&](const auto& file) { return is_meant(file.first); });
  std::erase_if(content.sparse_files, [&](const auto& file) { return is_meant(file.first); });
  std::erase_if(content.directories, is_meant);
  std::erase_if(content.attributes, [&](const auto& each) { return is_meant(each.first); });
}

// A directory is copied without its entries, which may be those of a service.
void copy_entry(const std::string& path, const sim::DiskContent& from, sim::DiskContent& to) {
  sim::FileAttributes attributes = from.attributes.at(path);
  const auto file = from.files.find(path);
  if (to.files.contains(path) || (file != from.files.end() && to.attributes.contains(path))) {
    remove_entry(path, to);
  }
  if (file != from.files.end()) {
    to.files.insert(*file);
    if (from.sparse_files.contains(path)) to.sparse_files[path] = from.sparse_files.at(path);
  } else {
    to.directories.insert(path);
  }
  attributes.taken_over = to.attributes[path].taken_over;
  to.attributes[path] = std::move(attributes);
}

}  // namespace

Provisions::Provisions(const System& system, const Host& host, sim::Machine& machine)
    : host_(host),
      machine_(machine),
      keeps_content_(host.has_faults && system.damages_durable_data()) {
  machine_.disk().spare_files([this](const std::string& path) { return is_spared(path); });
}

Provisions::~Provisions() {
  machine_.disk().spare_files({});
}

void Provisions::on_boot() {
  if (std::exchange(has_booted_, true) || !keeps_content_) return;
  content_ = machine_.disk().visible_content();
}

void Provisions::watch(packaged::Program& program) {
  if (!host_.has_faults) return;
  program.observer = std::make_shared<ChangeRecorder>(changed_paths_, [] { return true; });
}

void Provisions::watch_server(packaged::Program& program, std::function<bool()> is_in_setup) {
  // A user of the library may have given the program an observer of their own.
  if (!host_.has_faults || program.observer) return;
  program.observer = std::make_shared<ChangeRecorder>(server_paths_, std::move(is_in_setup));
}

void Provisions::adopt_changes() {
  if (changed_paths_.empty()) return;
  on_boot();  // A quick command can end before the machine starts its services.
  if (keeps_content_) {
    const sim::DiskContent current = machine_.disk().visible_content();
    for (const std::string& path : changed_paths_) adopt(path.substr(1), current);
    content_.attributes[""].last_number = current.attributes.at("").last_number;
  }
  setup_paths_.merge(changed_paths_);
  changed_paths_.clear();
}

// Makes the entry what it is in `current`, which may be that it does not exist.
void Provisions::adopt(const std::string& path, const sim::DiskContent& current) {
  if (path.empty()) return;
  const std::string parent = parent_on_disk(path);
  if (!current.attributes.contains(path)) remove_entry(path, content_);
  const auto above = current.attributes.find(parent);
  if (above == current.attributes.end() || current.files.contains(parent)) return;
  if (!content_.attributes.contains(parent)) adopt(parent, current);
  if (current.attributes.contains(path)) copy_entry(path, current, content_);
  // Otherwise a file of that name in the machine's root would show again.
  const std::string name = path.substr(path.rfind('/') + 1);
  if (above->second.taken_over.contains(name)) content_.attributes[parent].taken_over.insert(name);
}

void Provisions::begin_sync() {
  adopt_changes();  // The last command may have ended in this very instant.
  std::set<std::string> paths;
  for (const auto* const changes : {&setup_paths_, &server_paths_}) {
    for (const std::string& changed : *changes) {
      std::string path = changed.substr(1);
      while (paths.insert("/" + path).second) path = parent_on_disk(path);
    }
  }
  if (paths.empty()) return;
  is_syncing_ = true;
  machine_.spawn("sync", [this, paths = std::move(paths)](Env& env) {
    // A quick setup can end before the machine has booted.
    while (packaged::kernel_of(machine_) == nullptr) {
      env.scheduler.sleep_for(std::chrono::milliseconds(1));
    }
    for (const std::string& path : paths) packaged::sync_path(machine_, path);
    is_syncing_ = false;
  });
}

// A file that a service has changed since is that service's data, unless it is one of the `files`.
bool Provisions::is_spared(const std::string& path) const {
  if (host_.program.files.contains("/" + path)) return true;
  const auto given = content_.files.find(path);
  const sim::FileBytes* const present = machine_.disk().visible_file(path);
  if (given == content_.files.end() || present == nullptr) return false;
  const auto sparse = content_.sparse_files.find(path);
  if (sparse != content_.sparse_files.end()) return *present == sparse->second;
  return present->size() == given->second.size() && present->all() == given->second;
}

}  // namespace keelson::programs
