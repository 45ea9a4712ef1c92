// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/program.h"

#include <algorithm>

#include "sim/kernel/process_crash.h"

namespace keelson::packaged {

namespace {

// It copies the callbacks, because a machine's file system outlives its first program.
class ProgramObserver final : public Observer {
 public:
  explicit ProgramObserver(const Program& program)
      : callbacks_{.path = {},
                   .on_output = program.on_output,
                   .preemptions_per_million = program.preemptions_per_million,
                   .on_crash = program.on_crash,
                   .on_unsupported = program.on_unsupported,
                   .on_limit = program.on_limit,
                   .on_history = program.on_history,
                   .on_open = program.on_open,
                   .on_background = program.on_background,
                   .on_site = program.on_site,
                   .shortest_sleep = program.shortest_sleep,
                   .on_process_crash = program.on_process_crash,
                   .on_host_trouble = program.on_host_trouble},
        next_(program.observer ? program.observer : std::make_shared<Observer>()) {}

  void on_output(int descriptor, BytesView bytes) override {
    if (callbacks_.on_output) callbacks_.on_output(descriptor, bytes);
    next_->on_output(descriptor, bytes);
  }
  void on_history(int process, BytesView bytes) override {
    if (callbacks_.on_history) callbacks_.on_history(process, bytes);
    next_->on_history(process, bytes);
  }
  void on_crash(const std::string& executable, const std::string& how) override {
    if (callbacks_.on_crash) callbacks_.on_crash(executable, how);
    next_->on_crash(executable, how);
  }
  void on_process_crash(const ProcessCrash& crash) override {
    if (callbacks_.on_process_crash) callbacks_.on_process_crash(crash);
    next_->on_process_crash(crash);
    on_crash(crash.executable, crash.how);
  }
  void on_process_end(int process, int parent, int wait_status) override {
    next_->on_process_end(process, parent, wait_status);
  }
  void on_host_trouble() override {
    if (callbacks_.on_host_trouble) callbacks_.on_host_trouble();
    next_->on_host_trouble();
  }
  void on_background() override {
    if (callbacks_.on_background) callbacks_.on_background();
    next_->on_background();
  }
  void on_unsupported(const std::string& what) override {
    if (callbacks_.on_unsupported) callbacks_.on_unsupported(what);
    next_->on_unsupported(what);
  }
  void on_limit(const std::string& why) override {
    if (callbacks_.on_limit) callbacks_.on_limit(why);
    next_->on_limit(why);
  }
  void on_open(const std::string& path) override {
    if (callbacks_.on_open) callbacks_.on_open(path);
    next_->on_open(path);
  }
  bool watches_opens() const override { return callbacks_.on_open || next_->watches_opens(); }
  bool watches_sites() const override { return callbacks_.on_site || next_->watches_sites(); }
  bool on_site(const Site& site, bool is_after) override {
    const bool fails = callbacks_.on_site && callbacks_.on_site(site, is_after);
    return next_->on_site(site, is_after) || fails;
  }
  bool watches_changes() const override { return next_->watches_changes(); }
  void on_change(const std::string& path) override { next_->on_change(path); }
  std::uint32_t preemptions_per_million() override {
    const auto& own = callbacks_.preemptions_per_million;
    return std::max(own ? own() : 0, next_->preemptions_per_million());
  }
  Duration shortest_sleep() override {
    const auto& own = callbacks_.shortest_sleep;
    return std::max(own ? own() : Duration::zero(), next_->shortest_sleep());
  }
  void after_call(Caller& caller) override { next_->after_call(caller); }
  bool watches_file_calls() const override { return next_->watches_file_calls(); }
  void on_file_call(const FileCall& call, bool is_after) override {
    next_->on_file_call(call, is_after);
  }
  void on_host_file(const std::string& path, std::int64_t written_at) override {
    next_->on_host_file(path, written_at);
  }
  void on_host_path(const std::string& path, bool is_listed) override {
    next_->on_host_path(path, is_listed);
  }
  void on_execution(const Execution& execution) override { next_->on_execution(execution); }

 private:
  const Program callbacks_;
  const std::shared_ptr<Observer> next_;
};

}  // namespace

std::unique_ptr<Observer> observer_of(const Program& program) {
  return std::make_unique<ProgramObserver>(program);
}

}  // namespace keelson::packaged
