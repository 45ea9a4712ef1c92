// etcd's gRPC over HTTP/2 without TLS: any number of requests at once on one connection.
#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <charconv>
#include <cstring>
#include <map>
#include <utility>

#include "core/base/check.h"
#include "core/base/packed.h"
#include "tools/load/etcd.pb.h"
#include "tools/load/session.h"

namespace keelson::load {

namespace {

constexpr std::uint32_t kWindowBytes = 4 << 20;

nghttp2_nv field(std::string_view name, std::string_view value) {
  const auto octets = [](std::string_view text) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return {octets(name), octets(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

class EtcdSession final : public Session {
 public:
  using Session::Session;
  ~EtcdSession() override { nghttp2_session_del(http2_); }

  void begin(std::size_t client, const Operation& operation) override;

 private:
  // A request under way.
  struct Call {
    std::size_t client;
    Act act;
    Expected expected;  // Of a get.
    Bytes request;  // Framed; octets before `sent` are gone.
    std::size_t sent = 0;
    Bytes reply;
    int grpc_status = -1;  // As the trailer says.
  };

  void on_connected() override;
  std::optional<std::size_t> take(BytesView bytes) override;
  void give_up() override;
  void gather() override;
  void on_closed(std::int32_t stream);
  int status_of(const Call& call) const;
  Call* find(std::int32_t stream) {
    const auto found = calls_.find(stream);
    return found == calls_.end() ? nullptr : &found->second;
  }

  static EtcdSession& self(void* user) { return *static_cast<EtcdSession*>(user); }
  static ssize_t read_request(nghttp2_session*, std::int32_t stream, std::uint8_t* into,
                              std::size_t room, std::uint32_t* flags, nghttp2_data_source*,
                              void* user);

  nghttp2_session* http2_ = nullptr;
  std::map<std::int32_t, Call> calls_;  // By stream.
};

void EtcdSession::on_connected() {
  nghttp2_session_del(http2_);
  nghttp2_session_callbacks* callbacks = nullptr;
  CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
  nghttp2_session_callbacks_set_on_header_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                    std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                    std::uint8_t, void* user) {
        Call* const call = self(user).find(frame->hd.stream_id);
        const std::string_view is(reinterpret_cast<const char*>(name), name_size);
        if (call != nullptr && is == "grpc-status") {
          const char* const text = reinterpret_cast<const char*>(value);
          std::from_chars(text, text + value_size, call->grpc_status);
        }
        return 0;
      });
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      callbacks, [](nghttp2_session*, std::uint8_t, std::int32_t stream, const std::uint8_t* data,
                    std::size_t size, void* user) {
        Call* const call = self(user).find(stream);
        if (call != nullptr) call->reply.append(reinterpret_cast<const char*>(data), size);
        return 0;
      });
  nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session*, std::int32_t stream, std::uint32_t, void* user) {
        self(user).on_closed(stream);
        return 0;
      });
  CHECK(nghttp2_session_client_new(&http2_, callbacks, this) == 0);
  nghttp2_session_callbacks_del(callbacks);
  const nghttp2_settings_entry settings[] = {{NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
                                             {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes}};
  CHECK(nghttp2_submit_settings(http2_, NGHTTP2_FLAG_NONE, settings, std::size(settings)) == 0);
  CHECK(nghttp2_session_set_local_window_size(http2_, NGHTTP2_FLAG_NONE, 0, kWindowBytes) == 0);
}

ssize_t EtcdSession::read_request(nghttp2_session*, std::int32_t stream, std::uint8_t* into,
                                  std::size_t room, std::uint32_t* flags, nghttp2_data_source*,
                                  void* user) {
  Call* const call = self(user).find(stream);
  if (call == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  const std::size_t count = std::min(room, call->request.size() - call->sent);
  std::memcpy(into, call->request.data() + call->sent, count);
  call->sent += count;
  if (call->sent == call->request.size()) *flags |= NGHTTP2_DATA_FLAG_EOF;
  return static_cast<ssize_t>(count);
}

// The message that asks for it, and the name of its call. What only DynamoDB has is said in etcd's
// own way: a hundred items are a range of keys, conditions are on versions.
std::pair<Bytes, std::string_view> compose(const Operation& operation) {
  const std::string key(operation.key);
  const auto put = [&](const std::string& into) {
    wire::PutRequest request;
    request.set_key(into);
    request.set_value(operation.value.whole());
    return request;
  };
  switch (operation.act) {
    case Act::put: return {put(key).SerializeAsString(), "/etcdserverpb.KV/Put"};
    case Act::get:
    case Act::get_eventual:
    case Act::query: {
      wire::RangeRequest range;
      range.set_key(key);
      range.set_serializable(operation.act == Act::get_eventual);
      if (operation.act == Act::query) {
        const std::string partition = key.substr(0, key.size() - 2);
        range.set_key(partition + "00");
        range.set_range_end(partition + ":");  // What follows "99".
      }
      return {range.SerializeAsString(), "/etcdserverpb.KV/Range"};
    }
    case Act::update:
    case Act::transact: {
      wire::TxnRequest transaction;
      if (operation.act == Act::update) {
        wire::Compare& is_there = *transaction.add_compare();
        is_there.set_result(1);
        is_there.set_key(key);
      }
      const std::size_t puts = operation.act == Act::update ? 1 : kTransactItems;
      for (std::size_t i = 0; i < puts; ++i) {
        *transaction.add_success()->mutable_request_put() =
            put(i == 0 ? key : std::to_string(i) + key);
      }
      return {transaction.SerializeAsString(), "/etcdserverpb.KV/Txn"};
    }
    case Act::probe: return {Bytes(), "/etcdserverpb.Maintenance/Status"};
    case Act::prepare:
    case Act::pass: break;
  }
  CHECK(false);
  return {};
}

void EtcdSession::begin(std::size_t client, const Operation& operation) {
  CHECK(http2_ != nullptr);
  const auto [message, path] = compose(operation);
  // gRPC's frame: not compressed, and how long it is, most significant octet first.
  Bytes request(1, '\0');
  append_number(request, static_cast<std::uint32_t>(message.size()));
  request += message;

  const nghttp2_nv fields[] = {
      field(":method", "POST"),   field(":scheme", "http"),
      field(":path", path),       field(":authority", address()),
      field("te", "trailers"),    field("content-type", "application/grpc"),
  };
  nghttp2_data_provider body{};
  body.read_callback = &EtcdSession::read_request;
  const std::int32_t stream =
      nghttp2_submit_request(http2_, nullptr, fields, std::size(fields), &body, nullptr);
  CHECK(stream > 0);  // A connection has 2^30 of them.
  calls_.emplace(stream, Call{.client = client, .act = operation.act,
                              .expected = operation.expected, .request = std::move(request),
                              .reply = {}});
}

void EtcdSession::gather() {
  if (http2_ == nullptr) return;
  while (true) {
    const std::uint8_t* data = nullptr;
    const ssize_t size = nghttp2_session_mem_send(http2_, &data);
    CHECK(size >= 0);
    if (size == 0) return;
    out().append(reinterpret_cast<const char*>(data), static_cast<std::size_t>(size));
  }
}

std::optional<std::size_t> EtcdSession::take(BytesView bytes) {
  const ssize_t used = nghttp2_session_mem_recv(
      http2_, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  if (used < 0) return std::nullopt;
  return static_cast<std::size_t>(used);
}

void EtcdSession::on_closed(std::int32_t stream) {
  const auto found = calls_.find(stream);
  if (found == calls_.end()) return;
  const std::size_t client = found->second.client;
  const int status = status_of(found->second);
  calls_.erase(found);
  answer(client, status);
}

int EtcdSession::status_of(const Call& call) const {
  if (call.grpc_status < 0) return kConnectionLost;
  if (call.grpc_status > 0) return kGrpcErrors + call.grpc_status;
  const BytesView framed = call.reply;
  if (framed.size() < 5) return kWrongAnswer;
  const std::string message(framed.substr(5));
  if (is_read(call.act)) {
    wire::RangeResponse range;
    const std::size_t wanted = call.act == Act::query ? kQueryItems : 1;
    if (!range.ParseFromString(message) || std::size_t(range.kvs_size()) != wanted) {
      return kWrongAnswer;
    }
    Expected expected = call.expected;
    expected.key -= expected.key % wanted;
    for (const wire::KeyValue& found : range.kvs()) {
      BodyCheck body(expected);
      body.take(found.value());
      if (!body.is_good()) return kWrongAnswer;
      ++expected.key;
    }
    return 200;
  }
  if (call.act == Act::update || call.act == Act::transact) {
    wire::TxnResponse told;
    return told.ParseFromString(message) && told.succeeded() ? 200 : kWrongAnswer;
  }
  if (call.act == Act::probe) {
    wire::StatusResponse told;
    if (!told.ParseFromString(message)) return kWrongAnswer;
    return told.leader() != 0 && told.leader() == told.header().member_id() ? 200 : 503;
  }
  return 200;
}

void EtcdSession::give_up() {
  for (const auto& [stream, call] : std::exchange(calls_, {})) answer(call.client, kConnectionLost);
}

}  // namespace

std::unique_ptr<Session> make_etcd_session(const SessionOptions& options) {
  return std::make_unique<EtcdSession>(options);
}

}  // namespace keelson::load
