// Tests as users write them. Many fail on purpose, and test_macros.py reads what they print.
#include <gmock/gmock.h>
#include <keelson/test.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <random>
#include <thread>

using namespace keelson;
using namespace keelson::scenarios;
using namespace std::chrono_literals;

constexpr Deadline kNever = Deadline::never();

void on_a_machine(RunContext& context, sim::Machine::Program program) {
  context.world.add_machine("server").start(std::move(program));
  context.run_for(1s);
}

void load_settings(Env& env) {
  *env.disk.open("settings", OpenMode::existing, kNever);
}
void roll_dice(Env&) {
  std::random_device()();
}
void parse_header(Env&) {
  throw std::runtime_error("no header");
}
void follow_null(Env&) {
  int* volatile nowhere = nullptr;
  *nowhere = 1;  // NOLINT
}

void nap(Env& env) noexcept {
  env.scheduler.sleep_for(1h);
}

KEELSON_TEST(Fails, Expect) {
  on_a_machine(context, [](Env&) { EXPECT_EQ(1 + 1, 3) << "a bad \xff sum"; });
}
KEELSON_TEST(Fails, Assert) {
  on_a_machine(context, [](Env&) { ASSERT_LT(2, 1); });
}
KEELSON_TEST(Fails, RcAssert) {
  on_a_machine(context, [](Env&) { RC_ASSERT(2 < 1); });
}
KEELSON_TEST(Fails, RcAssertInTheBody) {
  RC_ASSERT(3 < 1);
}
KEELSON_TEST(Fails, Promise) {
  context.fail("order", "the first failure");
  FAIL();
}
KEELSON_TEST(Fails, Result) {
  on_a_machine(context, load_settings);
}
KEELSON_TEST(Fails, Tripwire) {
  on_a_machine(context, roll_dice);
}
KEELSON_TEST(Fails, Exception) {
  on_a_machine(context, parse_header);
}
KEELSON_TEST(Fails, Segfault) {
  on_a_machine(context, follow_null);
}

KEELSON_PROPERTY(Fails, OneOfSeven, ()) {
  std::vector<sim::Machine*> nodes;
  for (const char* const name : {"a", "b", "c", "d", "e", "f", "last"}) {
    nodes.emplace_back(&context.world.add_machine(name))->start(nap);
  }
  Nemesis nemesis(context.world, {.nodes = nodes}, *fault_plans(7, {.kinds = {FaultKind::kill}}));
  nemesis.start();
  context.run_for(4s);
  EXPECT_EQ(nodes.back()->incarnation(), 1U);
}

KEELSON_TEST(Fails, Cancellation) {
  on_a_machine(context, [](Env& env) {
    TaskGroup group(env.scheduler);
    group.spawn("napper", [&] { nap(env); });
    env.scheduler.sleep_for(1ms);
  });
}

KEELSON_PROPERTY(Fails, Abort, (const std::vector<unsigned>& numbers, unsigned limit)) {
  on_a_machine(context, [&](Env&) {
    if (numbers.size() >= 2 && limit >= 10) std::abort();
  });
}

KEELSON_TEST(Fails, AfterAFault) {
  sim::Machine& server = context.world.add_machine("server");
  server.start(nap);
  const FaultProfile profile = FaultProfile().none().set(FaultKind::crash, 1000);
  Nemesis nemesis(context.world, {.nodes = {&server}},
                  draw_fault_plan(context.choices, 1, 5s, profile));
  nemesis.start();
  context.run_for(6s);
  EXPECT_EQ(server.incarnation(), 1U);
}

void do_chosen(const std::map<std::string, std::function<void()>>& deeds) {
  if (const char* const chosen = std::getenv("DEED")) deeds.at(chosen)();
}

KEELSON_TEST(Odd, Mistake) {
  sim::World& world = context.world;
  Env* leaked = nullptr;
  sim::Machine& server = world.add_machine("server");
  server.start([&](Env& env) { nap(*(leaked = &env)); });
  context.run_for(1s);
  const auto strike = [&](FaultKind kind, std::size_t target, sim::Duration at) {
    FaultPlan plan;
    plan.actions = {{.kind = kind, .at = at, .duration = 1h, .targets = {target}}};
    Nemesis nemesis(world, {.nodes = {&server}}, plan);
    nemesis.start();
    context.run_for(1s);
    nemesis.heal_everything();
  };
  do_chosen({{"name twice", [&] { world.add_machine("server"); }},
             {"unknown name", [&] { world.machine("client"); }},
             {"restart", [&] { server.restart(); }},
             {"spawn when down", [&] { world.add_machine("down").spawn("fiber", nap); }},
             {"wait outside", [&] { nap(*leaked); }},
             {"run inside",
              [&] {
                server.spawn("fiber", [&](Env&) { context.run_for(1s); });
                context.run_for(1s);
              }},
             {"other nodes", [&] { strike(FaultKind::crash, 2, 0s); }},
             {"impossible kind", [] { *fault_plans(1, {.kinds = {FaultKind::partition}}); }},
             {"late machine", [&] { world.add_machine("audit").start(nap); }},
             {"late fiber", [&] { server.spawn("audit", nap); }},
             {"late fault", [&] { strike(FaultKind::crash, 0, 1h); }},
             {"idle fault", [&] { strike(FaultKind::slow_disk, 0, 0s); }},
             {"unused plan", [] { *fault_plans(1); }},
             {"healed last", [&] { strike(FaultKind::crash, 0, 0s); }},
             {"dead host", [&] { world.add_machine("dead"); }}});
}

struct RealFile : testing::Test {
  std::ofstream file{"real", std::ios::app};
};

KEELSON_TEST_F(RealFile, Effect) {
  namespace fs = std::filesystem;
  on_a_machine(context, [&](Env&) {
    const std::time_t epoch = 0;
    do_chosen({{"remove", [] { fs::remove("real"); }},
               {"rename", [] { fs::rename("real", "other"); }},
               {"resize", [] { fs::resize_file("real", 0); }},
               {"link", [] { fs::create_symlink("real", "other"); }},
               {"mkdir", [] { fs::create_directory("other"); }},
               {"chmod", [] { fs::permissions("real", fs::perms::none); }},
               {"exists", [] { (void)fs::exists("real"); }},
               {"list", [] { (void)fs::directory_iterator("."); }},
               {"write", [&] { file << "more" << std::flush; }},
               {"system", [] { EXPECT_EQ(std::system("rm real"), 0); }},
               {"print a date", [&] { std::cerr << std::ctime(&epoch); }}});
  });
}

KEELSON_TEST(Odd, Exits) {
  std::_Exit(0);
}
KEELSON_TEST(Odd, Discards) {
  RC_DISCARD("never");
}
KEELSON_TEST(Odd, Skips) {
  GTEST_SKIP() << "not today";
}

struct WrongFixture : ::testing::Test {
  void SetUp() override { ADD_FAILURE(); }
};
KEELSON_TEST_F(WrongFixture, HasARightBody) {}

struct Mailer {
  MOCK_METHOD(void, send, ());
};

// It notes each of its steps in a real file.
class Shop : public testing::Test {
 protected:
  static void note(const char* step) { std::ofstream("steps", std::ios::app) << step << ' '; }
  static void SetUpTestSuite() { note("suite"); }
  static void TearDownTestSuite() { note("done"); }
  Shop() { note("built"); }
  ~Shop() override { note("destroyed"); }

  Mailer mailer_;
  std::shared_ptr<Mailer> shared_ = std::make_shared<Mailer>();
  int open_orders_ = 0;

 private:
  void SetUp() override {
    note("up");
    EXPECT_CALL(mailer_, send()).Times(*rc::gen::just(1));
  }
  void TearDown() override {
    EXPECT_EQ(open_orders_, 0);
    note("down");
  }
};

KEELSON_TEST_F(Shop, Order) {
  bool sends = true;
  do_chosen({{"nothing", [] {}},
             {"no mail", [&] { sends = false; }},
             {"two mails", [&] { mailer_.send(); }},
             {"open order", [&] { ++open_orders_; }},
             {"assertion", [&] { on_a_machine(context, [](Env&) { FAIL() << "in a machine"; }); }},
             {"exception", [] { throw std::runtime_error("no stock"); }},
             {"shared mock",
              [&] {
                EXPECT_CALL(*shared_, send());
                on_a_machine(context, [kept = shared_](Env& env) { env.scheduler.sleep_for(1h); });
              }},
             {"skip", [] { GTEST_SKIP(); }},
             {"early success", [] { RC_SUCCEED("enough"); }},
             {"own mock", [] {
                Mailer own;
                EXPECT_CALL(own, send());
              }}});
  if (sends) mailer_.send();
}

struct BusySetUp : testing::Test {
  void SetUp() override {
    do_chosen({{"failing thread", [] { std::thread([] { FAIL() << "on a thread"; }).join(); }},
               {"death test", [] { EXPECT_DEATH(std::abort(), ""); }},
               {"failed check", [] { EXPECT_DEATH(CHECK(getpid() == 0), "getpid"); }},
               {"blocked signals", [] { std::thread(write_without_signals).join(); }}});
  }

  static void write_without_signals() {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, nullptr);
    std::ofstream("/dev/null") << 1;
  }
};

KEELSON_TEST_F(BusySetUp, Works) {}

struct WithoutMacro : testing::Test {
  void simulate(RunContext& /*context*/, unsigned number) { EXPECT_LT(number, limit++); }
  unsigned limit = 10;
};
TEST_F(WithoutMacro, Fails) {
  gtest::run_test<WithoutMacro>(*this, &WithoutMacro::simulate);
}

KEELSON_PROPERTY(Odd, ShrinksSlowly, ()) {
  const auto numbers = *rc::gen::container<std::vector<int>>(5000, rc::gen::inRange(1, 1'000'000));
  EXPECT_LT(std::set(numbers.begin(), numbers.end()).size(), 2500U) << "too many";
}

// The variable stands for a rebuild with the fix.
KEELSON_PROPERTY(Gated, UntilFixed, (unsigned number)) {
  EXPECT_TRUE(number < 10 || std::getenv("IS_FIXED") != nullptr);
}

// Each copy of this program stands for another version of the test.
const std::string kCopy = std::filesystem::read_symlink("/proc/self/exe").filename();

KEELSON_TEST(Edited, Assertion) {
  if (context.choices.stream("test").choose(2) == 0) return;
  ADD_FAILURE_AT(kCopy == "elsewhere" ? "mail_test.cc" : "shop_test.cc", kCopy == "app" ? 12 : 10)
      << (kCopy == "other" ? "no stock" : "no mail");
}

KEELSON_TEST(Passes, Prints) {
  std::printf("drew %lu\n", context.choices.stream("test").choose(UINT64_MAX));
}

KEELSON_PROPERTY(Passes, Precondition, (int number)) {
  on_a_machine(context, [&](Env&) { RC_PRE(number % 2 == 0); });
  EXPECT_EQ(number % 2, 0);
}

class PassesWithFixture : public testing::Test {
 protected:
  void SetUp() override { runs_ = 10; }
  int runs_ = 0;
};
TEST_F(PassesWithFixture, BesideAnOrdinaryTest) {
  EXPECT_EQ(runs_, 10);
}
KEELSON_TEST_F(PassesWithFixture, EachRunHasACopy) {
  EXPECT_EQ(++runs_, 11);
}

struct Goodbye {
  ~Goodbye() { action(); }
  std::function<void()> action;
};

KEELSON_PROPERTY(Passes, ADeadMachineHasNoEffect, (bool loses_power)) {
  int connections = 0;
  context.world.add_machine("peer").start([&](Env& env) {
    const auto listener = *env.network.listen("peer:1");
    while (listener->accept(kNever)) ++connections;
  });
  bool has_gone_on = false;
  sim::Machine& server = context.world.add_machine("server");
  server.start([&](Env& env) {
    const auto file = *env.disk.open("log", OpenMode::create, kNever);
    *env.disk.sync_directory("", kNever);
    const auto listener = *env.network.listen("server:1");
    const auto peer = *env.network.connect("peer:1", kNever);
    const std::vector<std::function<void()>> effects = {
        [&] { *file->pwrite("ghost", 0, kNever); },
        [&] { *file->truncate(5, kNever); },
        [&] { *file->sync(kNever); },
        [&] { *env.disk.remove("log", kNever); },
        [&] { *env.disk.sync_directory("", kNever); },
        [&] { *peer->write("ghost", kNever); },
        [&] { *listener->accept(kNever); },
        [&] { *env.network.listen("server:2"); },
        [&] { *env.network.connect("peer:1", kNever); },
        [&] { env.process.fail_stop("ghost"); },
        [&] {
          ADD_FAILURE();
          RC_FAIL("ghost");
        }};
    const std::size_t effect = *within<std::size_t>(0, effects.size() - 1);
    const Goodbye goodbye{[&] {
      effects[effect]();
      has_gone_on = true;
    }};
    env.scheduler.sleep_for(1h);
  });
  context.run_for(1s);
  loses_power ? server.crash() : server.kill();
  server.start([](Env& env) {
    EXPECT_EQ(*(*env.disk.open("log", OpenMode::existing, kNever))->size(), 0U);
    EXPECT_TRUE(env.network.listen("server:2"));
  });
  context.run_for(1s);
  EXPECT_FALSE(server.is_running());
  EXPECT_FALSE(has_gone_on);
  EXPECT_EQ(connections, 1);
}
