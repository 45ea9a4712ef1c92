// One fixture with the habits that the variable HABITS lists. test_fixtures.py combines them.
#include <gmock/gmock.h>
#include <keelson/test.h>

#include <condition_variable>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <future>
#include <mutex>
#include <random>
#include <thread>

#include "sim/tripwire/tripwire.h"

namespace keelson::scenarios {
namespace {

bool has_habit(const char* habit) {
  const char* const all = std::getenv("HABITS");
  return all != nullptr && std::string_view(all).find(habit) != std::string_view::npos;
}

// It answers each request, as a pool of threads would.
class SuiteThread {
 public:
  ~SuiteThread() {
    ask(Request::stop);
    thread_.join();
  }
  void work() { ask(Request::work); }

 private:
  enum class Request : std::uint8_t { none, work, stop };

  void ask(Request request) {
    std::unique_lock lock(mutex_);
    request_ = request;
    changed_.notify_all();
    changed_.wait(lock, [&] { return request_ == Request::none; });
  }

  void serve() {
    std::unique_lock lock(mutex_);
    for (Request last = Request::none; last != Request::stop; changed_.notify_all()) {
      changed_.wait(lock, [&] { return request_ != Request::none; });
      last = std::exchange(request_, Request::none);
    }
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  Request request_ = Request::none;
  std::thread thread_{[this] { serve(); }};
};

struct Postman {
  MOCK_METHOD(void, deliver, ());
};

void write_with_blocked_signals() {
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, nullptr);
  std::ofstream("/dev/null") << 1;
}

class Habits : public testing::Test {
 protected:
  static void SetUpTestSuite() {
    if (has_habit("thread")) suite_thread = new SuiteThread;
  }
  static void TearDownTestSuite() { delete suite_thread; }

  void SetUp() override {
    if (has_habit("steps")) std::ofstream("steps", std::ios::app) << "up ";
    if (has_habit("folder")) {
      ASSERT_TRUE(std::filesystem::create_directory("scratch"));
      std::ofstream("scratch/data") << "data";
      std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
    if (has_habit("thread in set-up")) suite_thread->work();
    if (has_habit("slow")) std::this_thread::sleep_for(std::chrono::milliseconds(120));
    if (has_habit("timed wait")) {
      std::promise<void> never;
      never.get_future().wait_for(std::chrono::milliseconds(200));
    }
    if (has_habit("random")) name_ = std::to_string(std::random_device()());
    if (has_habit("property")) RecordProperty("owner", "ada");
    if (has_habit("variable")) setenv("KEELSON_SEEDS", "3", /*overwrite=*/1);
    if (has_habit("draw")) name_ = std::to_string(*rc::gen::inRange(0, 100));
    if (has_habit("mock")) EXPECT_CALL(postman_, deliver());
  }

  void TearDown() override {
    if (HasFailure()) std::puts("the logs are dumped");
    if (has_habit("thread in tear-down")) suite_thread->work();
    if (has_habit("blocked signals")) std::thread(write_with_blocked_signals).join();
    if (has_habit("awaits body")) body_has_run_.get_future().wait();
    if (has_habit("read back")) {
      std::ofstream("scratch/data", std::ios::app) << log_;
      EXPECT_EQ(std::filesystem::file_size("scratch/data"), 4U);
    }
    if (has_habit("folder")) {
      EXPECT_EQ(std::filesystem::remove_all("scratch"), 2U);
    }
    if (has_habit("steps")) std::ofstream("steps", std::ios::app) << "down ";
    EXPECT_EQ(open_orders_, 0);
    EXPECT_TRUE(has_run_ || !has_habit("needs body"));
  }

  static void append_to_data() {
    const sim::TripwireLifted lifted;
    std::ofstream("scratch/data", std::ios::app) << "!";
    EXPECT_EQ(std::filesystem::file_size("scratch/data"), 5U);
  }

  static inline SuiteThread* suite_thread = nullptr;
  Postman postman_;
  std::string name_ = "server";
  std::string log_;
  std::promise<void> body_has_run_;
  int open_orders_ = 0;
  bool has_run_ = false;
};

KEELSON_TEST_F(Habits, Work) {
  std::puts("a run");
  EXPECT_FALSE(std::exchange(has_run_, true));
  body_has_run_.set_value();
  log_ = "lost";
  context.world.add_machine("shop").start([&](Env& env) { env.log.event("shop", name_); });
  context.run_for(std::chrono::seconds(1));
  if (has_habit("mock") && !has_habit("no call")) postman_.deliver();
  if (has_habit("body writes")) append_to_data();
  if (has_habit("open order")) ++open_orders_;
  if (has_habit("assertion")) FAIL() << "the order was lost";
  if (has_habit("promise")) context.fail("order", "the order was lost");
  if (has_habit("exception")) throw std::runtime_error("the order was lost");
  if (has_habit("abort")) std::abort();
  if (has_habit("exit")) std::exit(0);
}

}  // namespace
}  // namespace keelson::scenarios
