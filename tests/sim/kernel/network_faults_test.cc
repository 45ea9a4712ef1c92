// Sockets between two simulated machines, on a healthy network and under faults. What one machine
// can show is in both/socket_checks.py.
#include "core/runtime/scheduler.h"
#include "sim/network/sim_network.h"
#include "tests/sim/kernel/packaged_fixture.h"

namespace keelson::packaged {
namespace {

using namespace std::chrono_literals;

class NetworkFaultsTest : public PackagedTest {
 protected:
  // The machine stays up after the script has ended. `attempt` prints a result or an errno.
  void run_script(sim::Machine& machine, const std::string& script) {
    const std::string prelude = R"(
import errno, time
from _socket import *
def attempt(call, *arguments):
    try: print(call(*arguments))
    except OSError as error: print(errno.errorcode[error.errno])
def listener(port, address="0.0.0.0"):
    s = socket(); s.bind((address, port)); s.listen(); return s
def accept(s): return socket(fileno=s._accept()[0])
SERVER = ("10.0.0.1", 80)
)";
    Program program{.path = "/usr/bin/python3", .arguments = {"-ISuc", prelude + script}};
    program.hosts = {{"10.0.0.1", "n1"}, {"10.0.0.2", "n2"}};
    program.on_output = [this](int, BytesView bytes) { small_.output += bytes; };
    machine.start([&machine, program](Env& env) {
      run(env, machine, program);
      env.scheduler.sleep_for(1h);
    });
    small_.run_for(1s);
  }

  // Connects n2 to n1, and lets n2 go on with the script, in which the socket is `c`.
  void connect_and(const std::string& script) {
    run_script(small_.n1, "c = accept(listener(80)); time.sleep(3000)");
    run_script(small_.n2, "c = socket(); c.connect(SERVER)\n" + script);
  }

  // Runs the script on n2 just after n1 was cut off.
  void expect_timeout_after(Duration span, const std::string& script) {
    connect_and("time.sleep(1)\n" + script);
    network().isolate(small_.n1);
    small_.run_for(span - 1s);
    EXPECT_EQ(small_.output, "");
    small_.run_for(3s);
    EXPECT_EQ(small_.output, "ETIMEDOUT\n");
  }

  static std::string user_timeout(int seconds) {
    return "c.setsockopt(IPPROTO_TCP, TCP_USER_TIMEOUT, " + std::to_string(seconds) + "000)\n";
  }

  // Returns what n1 says about 200 numbered datagrams from n2.
  std::string fate_of_datagrams() {
    run_script(small_.n1, R"(
s = socket(AF_INET, SOCK_DGRAM); s.bind(SERVER); time.sleep(5); s.setblocking(False); got = []
try:
    while True: got.append(s.recv(1)[0])
except BlockingIOError: pass
print(*["all"] * (len(set(got)) == 200), *["none"] * (not got),
      *["twice"] * (len(set(got)) < len(got)), *["reordered"] * (got != sorted(got))))");
    run_script(small_.n2, R"(
s = socket(AF_INET, SOCK_DGRAM)
for number in range(200): s.sendto(bytes([number]), SERVER))");
    small_.run_for(5s);
    return small_.output;
  }

  sim::SimNetwork& network() { return small_.world.network(); }

  static constexpr const char* kKeepAlive = R"(
c.setsockopt(SOL_SOCKET, SO_KEEPALIVE, 1)
for option, value in (TCP_KEEPIDLE, 10), (TCP_KEEPINTVL, 5), (TCP_KEEPCNT, 2):
    c.setsockopt(IPPROTO_TCP, option, value)
attempt(c.recv, 1))";

  SmallWorld small_{1};
};

TEST_F(NetworkFaultsTest, OnlyTheOuterAddressIsReached) {
  run_script(small_.n1, "a = listener(81, '127.0.0.1'); print(listener(80)._accept()[1])");
  run_script(small_.n2, R"(
attempt(socket().connect, ("10.0.0.1", 81))
attempt(socket().connect, ("10.0.0.9", 80))
c = socket(); c.bind(("0.0.0.0", 5555)); c.connect(SERVER))");
  EXPECT_EQ(small_.output, "ECONNREFUSED\nEHOSTUNREACH\n('10.0.0.2', 5555)\n");
}

TEST_F(NetworkFaultsTest, WhatWasSentArrivesAfterTheSenderHasEnded) {
  network().set_conditions({.window_bytes = 4096});
  run_script(small_.n1, R"(
c = accept(listener(80)); time.sleep(3); print(len(c.recv(999999, MSG_WAITALL)), c.recv(1)))");
  run_script(small_.n2, "c = socket(); c.connect(SERVER); c.sendall(bytes(300000)); print('sent')");
  small_.run_for(5s);
  EXPECT_EQ(small_.output, "sent\n300000 b''\n");
}

TEST_F(NetworkFaultsTest, ClosingWithUnreadBytesResets) {
  run_script(small_.n1, "c = accept(listener(80)); c.recv(1); c.send(b'no'); c.close()");
  run_script(small_.n2, R"(
c = socket(); c.connect(SERVER); c.send(b"12"); time.sleep(0.1)
for _ in range(3): attempt(c.recv, 9))");
  EXPECT_EQ(small_.output, "b'no'\nECONNRESET\nb''\n");
}

TEST_F(NetworkFaultsTest, AWriterTimesOutInAPartitionAfterFifteenMinutes) {
  expect_timeout_after(924s, "c.send(b'x'); attempt(c.recv, 1)");
}

TEST_F(NetworkFaultsTest, KeepaliveDoesNotEndAConnectionThatRetransmits) {
  expect_timeout_after(924s, std::string("c.send(b'x')") + kKeepAlive);
}

TEST_F(NetworkFaultsTest, AUserTimeoutEndsAStall) {
  expect_timeout_after(5s, user_timeout(5) + "c.send(b'x'); attempt(c.recv, 1)");
}

TEST_F(NetworkFaultsTest, AUserTimeoutMayBeLongerThanTheDefault) {
  expect_timeout_after(2000s, user_timeout(2000) + "c.send(b'x'); attempt(c.recv, 1)");
}

TEST_F(NetworkFaultsTest, AUserTimeoutCountsFromTheStartOfTheStall) {
  expect_timeout_after(30s,
                       "c.send(b'x'); time.sleep(20)\n" + user_timeout(30) + "attempt(c.recv, 1)");
}

TEST_F(NetworkFaultsTest, ConnectingTimesOutAfterTwoMinutes) {
  expect_timeout_after(127s, "attempt(socket().connect, SERVER)");
}

TEST_F(NetworkFaultsTest, AUserTimeoutEndsAConnectionWhosePeerStopsReading) {
  run_script(small_.n1, R"(
c = accept(listener(80))
for _ in range(10): time.sleep(2); c.recv(999999)
time.sleep(999))");
  run_script(small_.n2, "c = socket(); c.connect(SERVER)\n" + user_timeout(5) +
                            "attempt(c.sendall, bytes(9999999))");
  small_.run_for(22s);
  EXPECT_EQ(small_.output, "");
  small_.run_for(3s);
  EXPECT_EQ(small_.output, "ETIMEDOUT\n");
}

TEST_F(NetworkFaultsTest, WhatAClosedSocketSentOutlastsAPartition) {
  run_script(small_.n1, R"(
c = accept(listener(80)); time.sleep(2); c.send(b"reply"); c.close())");
  run_script(small_.n2, "c = socket(); c.connect(SERVER); print(c.recv(9), c.recv(9))");
  network().isolate(small_.n1);
  small_.run_for(90s);
  network().heal_all();
  small_.run_for(1s);
  EXPECT_EQ(small_.output, "b'reply' b''\n");
}

TEST_F(NetworkFaultsTest, KeepaliveFindsAPeerWithoutPower) {
  connect_and(kKeepAlive);
  small_.run_for(100s);
  small_.n1.crash();
  small_.run_for(9s);
  EXPECT_EQ(small_.output, "");
  small_.run_for(12s);
  EXPECT_EQ(small_.output, "ETIMEDOUT\n");
}

TEST_F(NetworkFaultsTest, KeepaliveIsResetByAPeerThatCameBack) {
  connect_and(kKeepAlive);
  small_.n1.crash();
  small_.n1.restart();
  small_.run_for(11s);
  EXPECT_EQ(small_.output, "ECONNRESET\n");
}

TEST_F(NetworkFaultsTest, AHealthyNetworkKeepsDatagramsInOrder) {
  EXPECT_EQ(fate_of_datagrams(), "all\n");
}

TEST_F(NetworkFaultsTest, ALossyNetworkLosesDuplicatesAndReordersDatagrams) {
  network().set_conditions({.tail_per_million = 100'000, .loss_per_million = 100'000});
  EXPECT_EQ(fate_of_datagrams(), "twice reordered\n");
}

TEST_F(NetworkFaultsTest, NoDatagramCrossesACut) {
  network().cut(small_.n2, small_.n1);
  EXPECT_EQ(fate_of_datagrams(), "none\n");
}

TEST_F(NetworkFaultsTest, AClosedPortRefusesDatagrams) {
  run_script(small_.n1, "");
  run_script(small_.n2, R"(
s = socket(AF_INET, SOCK_DGRAM); s.connect(SERVER); s.send(b"x"); attempt(s.recv, 1))");
  EXPECT_EQ(small_.output, "ECONNREFUSED\n");
}

}  // namespace
}  // namespace keelson::packaged
