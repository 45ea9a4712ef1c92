// Tested by tests/tools/test_kept_baselines.py.
#include "tools/simulate/keelson_sim/baseline_folder.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <map>
#include <utility>

#include "core/base/bytes.h"
#include "sim/tripwire/tripwire.h"
#include "tools/common/files.h"

namespace keelson::simulate {

namespace {

namespace fs = std::filesystem;

constexpr std::size_t kDigitsOfHash = 16;

std::string hash_as_text(std::string_view text) {
  return fmt::format("{:016x}", hash64(text));
}

// It creates the file. The kernel ends the lock if its holder is killed.
class EntryLock {
 public:
  explicit EntryLock(const fs::path& path)
      : descriptor_(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)) {
    TEMP_FAILURE_RETRY(flock(descriptor_, LOCK_EX));
    futimens(descriptor_, nullptr);
  }
  ~EntryLock() {
    flock(descriptor_, LOCK_UN);  // A forked child may still have the descriptor.
    close(descriptor_);
  }
  EntryLock(const EntryLock&) = delete;
  EntryLock& operator=(const EntryLock&) = delete;

 private:
  const int descriptor_;
};

// A gate that is under way may still need an entry of the last hours.
void remove_old_entries(const fs::path& folder) {
  constexpr std::uintmax_t kMaxBytes = std::uintmax_t{1} << 30;
  std::multimap<fs::file_time_type::duration, fs::path> by_age;
  std::error_code error;
  std::error_code ignored;
  for (fs::directory_iterator entry(folder, error), end; !error && entry != end;
       entry.increment(error)) {
    const fs::file_time_type used = entry->last_write_time(ignored);
    if (!ignored) by_age.emplace(fs::file_time_type::clock::now() - used, entry->path());
  }
  std::uintmax_t bytes = 0;
  for (const auto& [age, path] : by_age) {
    bytes += fs::file_size(path, ignored);
    if (age > std::chrono::hours(bytes > kMaxBytes ? 6 : 7 * 24)) fs::remove(path, ignored);
  }
}

class BaselineFolder final : public scenarios::BaselineStore {
 public:
  BaselineFolder(fs::path folder, std::string context)
      : folder_(std::move(folder)), context_(std::move(context)) {}

  void share(const std::string& key, const std::function<bool(const std::string&)>& take,
             const std::function<std::string()>& make) override {
    const std::string name = hash_as_text(context_ + key) + hash_as_text(key + context_);
    const EntryLock lock(path_of(name));
    const std::optional<std::string> text = read(name);
    if (!text || !take(*text)) write(name, make());
  }

  std::string put_file(const std::string& content) override {
    const sim::TripwireLifted lifted;
    std::string name = hash_as_text(content);
    const EntryLock lock(path_of(name));
    if (!read(name)) write(name, content);
    return name;
  }
  bool has_file(const std::string& name) override { return file(name).has_value(); }
  std::optional<std::string> file(const std::string& name) override {
    const EntryLock lock(path_of(name));
    return read(name);
  }

 private:
  fs::path path_of(const std::string& name) const {
    return folder_.empty() ? folder_ : folder_ / name;
  }

  // A file begins with the hash of the rest, so a torn or damaged one is only a miss.
  std::optional<std::string> read(const std::string& name) const {
    if (unwritten_.contains(name)) return unwritten_.at(name);
    const Result<std::string> bytes = files::read(path_of(name));
    if (!bytes || bytes->size() < kDigitsOfHash) return std::nullopt;
    std::string text = bytes->substr(kDigitsOfHash);
    if (!bytes->starts_with(hash_as_text(text))) return std::nullopt;
    return text;
  }

  void write(const std::string& name, const std::string& text) {
    if (!std::exchange(has_made_room_, true)) remove_old_entries(folder_);
    if (!files::write(path_of(name), hash_as_text(text) + text)) unwritten_[name] = text;
  }

  const fs::path folder_;
  const std::string context_;
  std::map<std::string, std::string> unwritten_;
  bool has_made_room_ = false;
};

}  // namespace

std::shared_ptr<scenarios::BaselineStore> open_baseline_folder(const fs::path& cache,
                                                               std::string context) {
  // The simulator does not list such a name, so a cache inside the project changes no run.
  const fs::path folder = cache.empty() ? cache : cache / "keelson-seed-baselines";
  std::error_code ignored;
  fs::create_directories(cache, ignored);
  mkdir(folder.c_str(), 0700);
  return std::make_shared<BaselineFolder>(folder, std::move(context));
}

}  // namespace keelson::simulate
