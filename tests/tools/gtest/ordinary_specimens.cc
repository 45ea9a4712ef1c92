// Clients that use the standard library as any application does. test_ordinary_code.py runs them.
#include <keelson/cluster.h>
#include <openssl/rand.h>
#include <poll.h>
#include <semaphore.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <condition_variable>
#include <cstdlib>
#include <fstream>
#include <future>
#include <iostream>
#include <latch>
#include <mutex>
#include <random>
#include <semaphore>
#include <shared_mutex>
#include <thread>

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;
using std::chrono::system_clock;

std::string chosen_row() {
  const char* const value = std::getenv("VARIANT");
  return value == nullptr ? "" : value;
}

ClusterOptions quiet_node() {
  return {.voters = 1, .faults = {.span = 100ms, .actions_most = 0, .bad_conditions = false}};
}

using Rows = std::map<std::string, std::function<void()>>;

// Each of these takes two seconds.
Rows timed_waits() {
  return {
      {"sleep_for", [] { std::this_thread::sleep_for(2s); }},
      {"sleep_until", [] { std::this_thread::sleep_until(system_clock::now() + 2s); }},
      {"usleep", [] { usleep(2'000'000); }},
      {"sleep", [] { sleep(2); }},
      {"poll", [] { poll(nullptr, 0, 2000); }},
      {"wait_for",
       [] {
         std::mutex mutex;
         std::unique_lock lock(mutex);
         EXPECT_EQ(std::condition_variable().wait_for(lock, 2s), std::cv_status::timeout);
       }},
      {"wait_until",
       [] {
         std::mutex mutex;
         std::unique_lock lock(mutex);
         std::condition_variable().wait_until(lock, system_clock::now() + 2s, [] { return false; });
       }},
      {"future",
       [] {
         EXPECT_EQ(std::promise<int>().get_future().wait_for(2s), std::future_status::timeout);
       }},
      {"semaphore", [] { EXPECT_FALSE(std::binary_semaphore(0).try_acquire_for(2s)); }},
      {"yield",
       [] {
         for (const auto end = steady_clock::now() + 2s; steady_clock::now() < end;)
           std::this_thread::yield();
       }},
      {"busy loop",
       [] {
         for (const auto end = steady_clock::now() + 2s; steady_clock::now() < end;) {
         }
       }},
  };
}

KEELSON_TEST(Ordinary, WaitsTakeSimulatedTime) {
  ClusterStorm storm(context, quiet_node());
  storm.add_client([&](ClusterClient& client) {
    for (const auto& [name, wait] : timed_waits()) {
      const Duration begun = storm.elapsed();
      wait();
      EXPECT_GE(storm.elapsed() - begun, 2s) << name;
      EXPECT_LE(storm.elapsed() - begun, 2010ms) << name;
    }
    context.world.machine(client.name()).clock().step_wall(3'600'000);
    timeval now = {};
    gettimeofday(&now, nullptr);
    EXPECT_EQ(now.tv_sec, client.clock().wall_ms() / 1000);
    EXPECT_EQ(std::time(nullptr), now.tv_sec);
    EXPECT_EQ(system_clock::now().time_since_epoch() / 1ms, client.clock().wall_ms());
    EXPECT_EQ(steady_clock::now().time_since_epoch().count(), client.clock().now().ns);
  });
  storm.run();
}

KEELSON_TEST(Ordinary, PrintsRandomValues) {
  ClusterStorm storm(context, quiet_node());
  const auto print = [](ClusterClient& client) {
    std::uint64_t kernel = 0;
    std::uint64_t openssl = 0;
    EXPECT_EQ(getrandom(&kernel, sizeof(kernel), 0), 8);
    EXPECT_EQ(RAND_bytes(reinterpret_cast<unsigned char*>(&openssl), sizeof(openssl)), 1);
    // NOLINTBEGIN(cert-msc30-c, cert-msc50-cpp, cert-msc32-c, cert-msc51-cpp)
    std::cout << "drew " << client.name() << " " << std::random_device()() << " " << std::rand()
              << " " << arc4random() << " " << kernel << " " << openssl << " "
              << std::this_thread::get_id() << std::endl;
    std::srand(7);
    const int first = std::rand();
    std::srand(7);
    EXPECT_EQ(std::rand(), first);
    // NOLINTEND(cert-msc30-c, cert-msc50-cpp, cert-msc32-c, cert-msc51-cpp)
    char name[16];
    EXPECT_EQ(pthread_getname_np(pthread_self(), name, sizeof(name)), 0);
  };
  storm.add_client(print);
  storm.add_client(print);
  storm.run();
}

// Two fibers of two clients each hold the lock across a sleep, and no two may overlap.
template <typename Mutex>
void contend_for_lock(RunContext& context) {
  ClusterStorm storm(context, quiet_node());
  Mutex mutex;
  int inside = 0;
  int turns = 0;
  const auto hold = [&] {
    const std::lock_guard lock(mutex);
    EXPECT_EQ(++inside, 1);
    std::this_thread::sleep_for(10ms);
    --inside;
    ++turns;
  };
  for (int client = 0; client < 2; ++client) {
    storm.add_client([&](ClusterClient& own) {
      const ClientFiber other = own.spawn(hold);
      hold();
    });
  }
  storm.run();
  EXPECT_EQ(turns, 4);
}

KEELSON_TEST(Locks, Mutex) {
  contend_for_lock<std::mutex>(context);
}
KEELSON_TEST(Locks, Recursive) {
  contend_for_lock<std::recursive_mutex>(context);
}
KEELSON_TEST(Locks, Timed) {
  contend_for_lock<std::timed_mutex>(context);
}
KEELSON_TEST(Locks, Shared) {
  contend_for_lock<std::shared_mutex>(context);
}

// The lock would hide that two real machines are inside at once.
template <typename Mutex>
void hold_global_lock(ClusterClient& client) {
  static Mutex mutex;
  const std::lock_guard lock(mutex);
  client.sleep_for(10ms);
}

KEELSON_TEST(Locks, Global) {
  ClusterStorm storm(context, quiet_node());
  const auto hold =
      chosen_row() == "shared" ? hold_global_lock<std::shared_mutex> : hold_global_lock<std::mutex>;
  storm.add_client([&](ClusterClient& client) {
    const ClientFiber other = client.spawn([&] { hold(client); });
    hold(client);
  });
  if (chosen_row() != "one machine") storm.add_client(hold);
  storm.run();
}

KEELSON_TEST(Locks, FibersSignalEachOther) {
  ClusterStorm storm(context, quiet_node());
  storm.add_client([&](ClusterClient& client) {
    std::promise<int> promise;
    std::latch latch(1);
    std::atomic<int> number = 0;
    std::once_flag once;
    int initialised = 0;
    sem_t semaphore;
    sem_init(&semaphore, 0, 0);
    const auto initialise = [&] {
      std::call_once(once, [&] { client.sleep_for(10ms), ++initialised; });
    };
    const ClientFiber other = client.spawn([&](const std::stop_token& stop) {
      initialise();
      client.sleep_for(10ms), promise.set_value(7);
      client.sleep_for(10ms), latch.count_down();
      client.sleep_for(10ms), number = 1, number.notify_all();
      client.sleep_for(10ms), sem_post(&semaphore);
      std::mutex mutex;
      std::unique_lock lock(mutex);
      std::condition_variable_any().wait_for(lock, stop, 1h, [] { return false; });
    });
    initialise();
    EXPECT_EQ(promise.get_future().get(), 7);
    latch.wait();
    number.wait(0);
    EXPECT_EQ(sem_wait(&semaphore), 0);
    EXPECT_EQ(initialised, 1);
    client.sleep_for(10ms);
  });
  storm.run();
  EXPECT_LT(context.world.now().ns, Duration(1min).count());
}

// The stack of a function that is noexcept is abandoned, so nothing unlocks the mutex.
template <typename Mutex>
void kill_holder_of_lock(RunContext& context) {
  ClusterStorm storm(context, quiet_node());
  Mutex mutex;
  int starts = 0;
  bool has_locked = false;
  storm.add_client("holder", [&](ClusterClient& client) noexcept {
    if (++starts > 1) return;
    mutex.lock();
    client.sleep_for(1h);
  });
  storm.add_client([&](ClusterClient& client) {
    const ClientFiber killer =
        client.spawn([&] { client.sleep_for(50ms), storm.strike("kill holder for 1ms"); });
    client.sleep_for(10ms);
    const std::lock_guard lock(mutex);
    has_locked = true;
  });
  storm.run();
  EXPECT_TRUE(has_locked);
}

KEELSON_TEST(Locks, EndWithTheirProcess) {
  kill_holder_of_lock<std::mutex>(context);
}
KEELSON_TEST(Locks, SharedOnesEndWithTheirProcess) {
  kill_holder_of_lock<std::shared_mutex>(context);
}

KEELSON_TEST(Ordinary, EachProcessHasItsOwnName) {
  ClusterStorm storm(context, quiet_node());
  std::vector<std::string> names;
  const auto introduce = [&](ClusterClient& client) {
    char host[64];
    ASSERT_EQ(gethostname(host, sizeof(host)), 0);
    names.push_back(host + std::string(":") + std::to_string(getpid()));
    EXPECT_NE(chosen_row(), "failure");
    if (names.size() == 1) storm.strike("kill " + client.name() + " for 1ms");
    client.sleep_for(10ms);
  };
  storm.add_client("ada", introduce);
  storm.add_client("bob", introduce);
  storm.run();
  EXPECT_EQ(std::set(names.begin(), names.end()).size(), 3U);
  std::cout << "names " << testing::PrintToString(names) << std::endl;
}

KEELSON_TEST(Fibers, ShareOneClient) {
  ClusterStorm storm(context);
  storm.before_faults([](auto& db) { db.until_done([&] { return db.create_table("mine"); }); });
  storm.add_client([&](ClusterClient& db) {
    const auto use = [&](const std::string& id) {
      for (int round = 0; round < 10; ++round) {
        db.until_done([&] { return db.put_item("mine", {{"id", id}}); });
        EXPECT_EQ(db.until_done([&] { return db.get_item("mine", id); })->at("id"), id);
      }
    };
    const ClientFiber first = db.spawn([&] { use("lease"); });
    const ClientFiber second = db.spawn([&] { use("log"); });
    use("job");
  });
  storm.run();
}

KEELSON_TEST(Tripwire, StopsTheRest) {
  ClusterStorm storm(context, quiet_node());
  std::mutex mutex;
  const auto lock_twice = [&] { mutex.lock(), mutex.lock(); };
  const Rows rows = {{"thread", [] { std::thread([] {}).join(); }},
                     {"socket", [] { socket(AF_INET, SOCK_STREAM, 0); }},
                     {"file", [] { const std::ifstream file("/dev/urandom"); }},
                     {"processor time", [] { (void)std::clock(); }},
                     {"own mutex", lock_twice},
                     {"invariant", [&] { mutex.lock(), std::this_thread::sleep_for(1s); }}};
  storm.add_client([&](ClusterClient&) { rows.at(chosen_row())(); });
  storm.add_invariant("locks", [&] { return std::unique_lock(mutex).owns_lock(); });
  storm.run();
}

// The client waits while it has lifted the tripwire, which must not free the node or the other
// client.
KEELSON_TEST(Tripwire, IsLiftedForOneFiber) {
  ClusterStorm storm(context, quiet_node());
  storm.add_route("/time", [](const RouteCall&) {
    return api::HttpResponse{.body = std::to_string(std::time(nullptr))};
  });
  storm.add_client([&](ClusterClient& client) {
    const sim::TripwireLifted lifted;
    EXPECT_GT(std::time(nullptr), client.clock().wall_ms() / 1000 + 86'400);
    client.sleep_for(1s);
    EXPECT_GT(std::time(nullptr), client.clock().wall_ms() / 1000 + 86'400);
  });
  storm.add_client([&](ClusterClient& client) {
    client.sleep_for(10ms);
    EXPECT_EQ(std::time(nullptr), client.clock().wall_ms() / 1000);
    if (chosen_row() == "node") client.http("n1:8080", {.target = "/time"});
  });
  storm.run();
}

}  // namespace
}  // namespace keelson::scenarios
