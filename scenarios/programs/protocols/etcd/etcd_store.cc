// Reads and writes of etcd, through its JSON gateway or through gRPC.
// Tested by tests/scenarios/programs/stores_test.py and tests/scenarios/programs/test_etcd_grpc.py.
#include <fmt/format.h>

#include <cstdint>
#include <map>

#include "core/base/protobuf_fields.h"
#include "core/digest/checksums.h"
#include "scenarios/programs/protocols/base/store.h"
#include "scenarios/programs/protocols/base/wire.h"
#include "scenarios/programs/protocols/etcd/etcd.h"
#include "scenarios/programs/protocols/etcd/etcd_client.h"
#include "scenarios/programs/protocols/etcd/grpc_channel.h"
#include "scenarios/programs/protocols/http/http_store.h"

namespace keelson::programs {

namespace {

using checker::Kind;

class EtcdStore : public HttpStore {
 public:
  using HttpStore::HttpStore;

 protected:
  scenarios::HttpRequest request_of(const checker::Operation& operation) const override {
    const std::string key = fmt::format(R"("key": "{}")", api::base64_encode(operation.key));
    scenarios::HttpRequest request{.method = "POST"};
    if (operation.kind == Kind::write) {
      request.target = "/v3/kv/put";
      request.body =
          fmt::format(R"({{{}, "value": "{}"}})", key, api::base64_encode(*operation.value));
    } else {
      request.target = operation.kind == Kind::read ? "/v3/kv/range" : "/v3/kv/deleterange";
      request.body = "{" + key + "}";
    }
    return request;
  }
  bool take(const scenarios::HttpResponse& response, checker::Operation& operation) const override {
    constexpr int kOk = 200;
    if (response.status != kOk) return false;
    const EtcdReply reply = parse_etcd_reply("", response.body);
    if (!reply.trouble.empty()) return false;
    if (operation.kind == Kind::read && !reply.changes.empty())
      operation.value = reply.changes[0].value;
    return true;
  }
};

// Reads, writes and the status of etcd through gRPC. etcd's JSON gateway is itself a gRPC client,
// so this way costs the server less.

// The numbers of the fields are those of etcd's rpc.proto and kv.proto. Projects that link the
// tester need no Protobuf, so the few messages are encoded here.
namespace pb {

constexpr std::uint64_t kRequestKey = 1;
constexpr std::uint64_t kPutValue = 2;
constexpr std::uint64_t kResponseHeader = 1;
constexpr std::uint64_t kHeaderMember = 2;
constexpr std::uint64_t kRangePair = 2;
constexpr std::uint64_t kPairValue = 5;
constexpr std::uint64_t kStatusLeader = 4;

enum WireType : std::uint8_t { varint = 0, fixed64 = 1, sized = 2, fixed32 = 5 };

// The bytes of each field, by its number. An integer stays encoded.
using Fields = std::map<std::uint64_t, BytesView>;

Bytes field(int number, BytesView bytes) {
  Bytes out;
  protobuf::FieldWriter(out).octets(number, bytes, /*is_present=*/true);
  return out;
}

// Returns the size of the value at the start of `input`, after taking a prefix that tells it.
std::optional<std::uint64_t> size_of_value(std::uint64_t type, BytesView& input) {
  if (type == sized) return protobuf::take_varint(input);
  if (type == fixed64 || type == fixed32) return type == fixed64 ? 8 : 4;
  BytesView rest = input;
  if (type != varint || !protobuf::take_varint(rest)) return std::nullopt;
  return input.size() - rest.size();
}

// Returns nothing if the message is malformed.
std::optional<Fields> parse(BytesView message) {
  Fields fields;
  while (!message.empty()) {
    const std::optional<std::uint64_t> tag = protobuf::take_varint(message);
    if (!tag) return std::nullopt;
    const std::optional<std::uint64_t> size = size_of_value(*tag & 7, message);
    if (!size || *size > message.size()) return std::nullopt;
    fields[*tag >> 3] = message.substr(0, *size);
    message.remove_prefix(*size);
  }
  return fields;
}

}  // namespace pb

class EtcdGrpcStore : public Store {
 public:
  EtcdGrpcStore(Env& env, const std::string& server) : channel_(env, server) {}

  Trouble attempt(checker::Operation& operation, Deadline deadline) override {
    const GrpcReply reply = send(operation, deadline);
    operation.outcome = reply.was_sent ? unanswered(operation) : checker::Outcome::fail;
    if (!reply.trouble.empty()) return reply.trouble;
    if (!take(reply.message, operation)) return unexpected_reply(channel_.server(), reply.message);
    operation.outcome = checker::Outcome::ok;
    return "";
  }

 private:
  GrpcReply send(const checker::Operation& operation, Deadline deadline) {
    const Bytes key = pb::field(pb::kRequestKey, operation.key);
    if (operation.kind == checker::Kind::read) {
      return channel_.call("/etcdserverpb.KV/Range", key, deadline);
    }
    if (operation.kind == checker::Kind::remove) {
      return channel_.call("/etcdserverpb.KV/DeleteRange", key, deadline);
    }
    return channel_.call("/etcdserverpb.KV/Put",
                         key + pb::field(pb::kPutValue, operation.value.value_or("")), deadline);
  }

  static bool take(BytesView message, checker::Operation& operation) {
    const std::optional<pb::Fields> fields = pb::parse(message);
    if (!fields || !fields->contains(pb::kResponseHeader)) return false;
    if (operation.kind != checker::Kind::read || !fields->contains(pb::kRangePair)) return true;
    std::optional<pb::Fields> pair = pb::parse(fields->at(pb::kRangePair));
    if (pair) operation.value = std::string((*pair)[pb::kPairValue]);
    return pair.has_value();
  }

  GrpcChannel channel_;
};

// `env` outlives the result.
LeaderProbe make_etcd_grpc_probe(Env& env, const std::string& server) {
  const auto channel = std::make_shared<GrpcChannel>(env, server);
  return [channel](Deadline deadline) -> std::optional<std::string> {
    const GrpcReply reply = channel->call("/etcdserverpb.Maintenance/Status", "", deadline);
    std::optional<pb::Fields> status = pb::parse(reply.message);
    if (!reply.trouble.empty() || !status) return std::nullopt;
    std::optional<pb::Fields> header = pb::parse((*status)[pb::kResponseHeader]);
    const BytesView leader = (*status)[pb::kStatusLeader];
    const bool leads = header && !leader.empty() && (*header)[pb::kHeaderMember] == leader;
    return leads ? channel->server() : "";
  };
}

}  // namespace

std::unique_ptr<Store> make_etcd(Env& env, const StoreRequests& requests,
                                 const std::string& server) {
  if (requests.uses_grpc) return std::make_unique<EtcdGrpcStore>(env, server);
  return std::make_unique<EtcdStore>(env, requests, server);
}

LeaderProbe make_etcd_leader_probe(Env& env, const StoreRequests& requests,
                                   const std::string& server) {
  if (requests.uses_grpc) return make_etcd_grpc_probe(env, server);
  const auto http = std::make_shared<scenarios::HttpClient>(
      env.network, env.scheduler, server, scenarios::HttpClient::Replies::any_valid);
  return [http](Deadline deadline) -> std::optional<std::string> {
    const scenarios::CallResult result =
        http->call({.method = "POST", .target = "/v3/maintenance/status", .body = "{}"}, deadline);
    if (result.end != scenarios::CallResult::End::answered) return std::nullopt;
    return parse_etcd_reply("", result.response.body).is_leader ? http->server() : "";
  };
}

}  // namespace keelson::programs
