// A whole simulated node, for the parsers that only it can reach. Each part is one step:
//
//   "frame " kind:u8 body           a peer sends this frame
//   "call " kind:u8 request         a peer makes this call (core/node/assembly/node_calls.h)
//   "file " name LF content         the node restarts with this file, whose checksum is right
//   "damage " path offset LF bytes  the node restarts with these bytes in a file
//   a request of dialogue.h         a client sends it to the shared listener
//
// In the end the node still answers, unless it has stopped by itself.
#include "core/node/node.h"
#include "admin/run_node.h"
#include "core/coordinator/coordinator.h"
#include "core/http/http_parser.h"
#include "core/placement/checked_file.h"
#include "core/transport/handshake.h"
#include "tests/fuzz/dialogue.h"
#include "tests/fuzz/small_world.h"

namespace keelson::fuzz {
namespace {

using std::chrono::milliseconds;

NodeConfig node_config() {
  NodeConfig config;
  config.node_id = NodeId(1);
  config.cluster_id = "fuzz";
  config.bootstrap = true;
  config.bootstrap_wait = milliseconds(1);
  config.group_count = 2;
  config.peers[config.node_id] = config.raft_listen = "n1:7000";
  config.peer_plaintext_off_loopback = true;
  config.s3_listen = "n1:9000";
  config.dynamodb_listen = "n1:8000";
  config.sqs_listen = "n1:9324";
  config.admin_listen = "n1:8080";
  config.shared_listen = "n1:4566";
  config.trusted_proxies = {"10.0.0.0/8"};
  config.admin_token = "the-token-of-root";
  config.admin_keys.operators["alice"] = {"secret", AdminRole::full};
  config.admin_keys.session_key = Bytes(kSessionKeyBytes, 'k');
  config.wal_preallocate_bytes = 0;
  return config;
}

// Returns nothing if no whole answer comes in time, as for a stream of events or a long poll.
std::optional<api::HttpResponse> ask(Env& env, const std::string& request) {
  const Deadline deadline = Deadline::in(env.clock, milliseconds(500));
  const auto connection = env.network.connect("n1:4566", deadline);
  if (!connection || !(*connection)->write(request, deadline)) return std::nullopt;
  api::HttpResponseParser parser;
  parser.reset(request.starts_with("HEAD "));
  for (Bytes unread; !parser.done();) {
    char room[4096];
    const auto count = (*connection)->read(room, deadline);
    if (!count || *count == 0) return std::nullopt;
    unread.erase(0, parser.put(unread.append(room, *count)));
    CHECK(!parser.error());
  }
  return std::move(parser.response());
}

void send_frame(Env& env, raft::FrameKind kind, BytesView head, BytesView body) {
  // Raft assumes that no peer lies, and stops at a well-formed message that breaks its rules.
  using Kind = raft::FrameKind;
  if (kind == Kind::raft || kind == Kind::heartbeats || kind == Kind::part) return;
  const Deadline deadline = Deadline::in(env.clock, milliseconds(500));
  auto connection = env.network.connect("n1:7000", deadline);
  if (!connection) return;
  const raft::Hello ours{.id = NodeId(2),
                         .incarnation = Incarnation(2),
                         .nonce = env.random.identifier(),
                         .cluster_id = "fuzz",
                         .run = raft::RunId(2)};
  const auto accept_any = [](NodeId) { return Result<void>(); };
  auto session = raft::dial_with_secrets(*std::move(connection), ours, {}, accept_any, deadline);
  if (!session || (kind != Kind::recall && !raft::exchange_marks(*session, {}, deadline))) return;
  Bytes frame;
  raft::append_frame(frame, kind, head, body);
  if (session->connection->write(frame, deadline)) env.scheduler.sleep_for(milliseconds(20));
}

class NodeUnderTest {
 public:
  NodeUnderTest() { start(); }

  void take_step(std::string_view step) {
    std::string_view rest = step;
    const std::string_view verb = take_until(rest, " ");
    if (verb == "file" || verb == "damage") {
      restart_after(verb == "file" ? replace_file : overwrite, rest);
      return;
    }
    world_.run(client_, [&](Env& env) {
      if (verb == "call") {
        send_frame(env, raft::FrameKind::request, raft::u64_head(1), rest);
      } else if (verb == "frame" && !rest.empty()) {
        send_frame(env, static_cast<raft::FrameKind>(rest.front()), {}, rest.substr(1));
      } else if (const auto answer = ask(env, dialogue_.to_wire(step))) {
        dialogue_.check_answer(step, *answer);
      }
    });
  }

  void check_answers() {
    world_.run(client_, [&](Env& env) {
      CHECK(ask(env, dialogue_.to_wire("GET /admin/healthz")) || !serves());
    });
  }

  bool serves() const { return node_ != nullptr && world_.machine.is_running(); }

 private:
  static void replace_file(Disk& disk, std::string_view text) {
    const placement::CheckedFile file{std::string(take_line(text)), {}};
    (void)file.write(disk, text, kNever);
  }

  void start() {
    node_ = nullptr;
    world_.machine.start([this](Env& env) {
      (void)run_node(env, node_config(),
                     {.on_started = [this](Node& node) { node_ = &node; },
                      .on_stopping = [this] { node_ = nullptr; }});
    });
    const auto leads = [this] {
      return serves() && node_->coordinator().is_leader() &&
             node_->coordinator().shards().version() > 0;
    };
    world_.world.run_until(leads, world_.world.now() + milliseconds(2000));
  }

  void restart_after(void (*change)(Disk&, std::string_view), std::string_view argument) {
    world_.machine.kill();
    world_.wait_until([this] { return !world_.machine.is_running(); });
    world_.run([&](Env& env) { change(env.disk, argument); });
    start();
  }

  SmallWorld world_;
  sim::Machine& client_ = world_.world.add_machine("10.0.0.2");
  Node* node_ = nullptr;
  Dialogue dialogue_;
};

void check(std::string_view input) {
  NodeUnderTest node;
  CHECK(node.serves());
  while (!input.empty() && node.serves()) node.take_step(take_part(input));
  node.check_answers();
}

}  // namespace
}  // namespace keelson::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  keelson::fuzz::check({reinterpret_cast<const char*>(data), size});
  return 0;
}
