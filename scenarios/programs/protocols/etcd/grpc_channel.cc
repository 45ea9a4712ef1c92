// Tested by tests/scenarios/programs/test_etcd_grpc.py.
#include "scenarios/programs/protocols/etcd/grpc_channel.h"

#include <fmt/format.h>
#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "core/base/check.h"
#include "scenarios/programs/protocols/base/wire.h"
#include "sim/tripwire/tripwire.h"

// It is null before nghttp2 1.67. The library may be newer than its header was.
// NOLINTNEXTLINE(readability-redundant-declaration)
extern "C" [[gnu::weak]] void nghttp2_option_set_glitch_rate_limit(nghttp2_option*, std::uint64_t,
                                                                   std::uint64_t);

namespace keelson::programs {

namespace {

constexpr std::size_t kGrpcPrefixBytes = 5;

// A message follows a flag for compression, which is 0, and its size.
Bytes grpc_prefix(std::uint64_t size) {
  Bytes prefix;
  for (std::size_t i = kGrpcPrefixBytes; i-- > 0;) prefix += static_cast<char>(size >> 8 * i);
  return prefix;
}

// nghttp2 copies both texts, and does not change them.
nghttp2_nv http2_field(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NO_INDEX};
}

BytesView http2_bytes(const std::uint8_t* data, std::size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

}  // namespace

// The HTTP/2 state of one connection. It does no I/O, so no fiber is killed inside nghttp2.
class GrpcChannel::Session {
 public:
  struct Call {
    std::int32_t stream = 0;
    std::size_t plain_header_bytes = 0;  // The size of its headers without compression.
    Bytes unsent = {};
    Bytes received = {};
    bool has_status_ok = false;
    bool has_ended = false;
    std::uint32_t reset_code = NGHTTP2_NO_ERROR;
  };

  Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session() { nghttp2_session_del(http2_); }

  void begin_call(std::string_view method, BytesView request);
  void cancel_call();
  const Call& call() const { return call_; }
  // Returns an empty text if the call has succeeded. REQUIRES: it has ended.
  Trouble trouble() const;
  // True if the next call needs a new connection.
  bool is_closing() const { return is_closing_; }

  bool needs_input() const { return input_.empty(); }
  void add_input(BytesView bytes) { input_ += bytes; }
  // Reads input until there is something to send, or until the call ends.
  Result<void> advance();
  Bytes take_output() { return std::exchange(output_, {}); }

 private:
  static Session& of(void* user) { return *static_cast<Session*>(user); }
  static void watch_replies(nghttp2_session_callbacks* callbacks);
  static void watch_connection(nghttp2_session_callbacks* callbacks);
  static ssize_t pad_headers(nghttp2_session*, const nghttp2_frame* frame, std::size_t most,
                             void* user);
  static ssize_t read_request(nghttp2_session*, std::int32_t stream, std::uint8_t* into,
                              std::size_t room, std::uint32_t* flags, nghttp2_data_source*,
                              void* user);
  void collect_output();

  nghttp2_session* http2_ = nullptr;
  Call call_;  // Frames of other streams belong to cancelled calls.
  Bytes input_;
  Bytes output_;
  bool is_closing_ = false;
  bool is_broken_ = false;  // The server has violated the protocol.
};

GrpcChannel::Session::Session() {
  nghttp2_session_callbacks* callbacks = nullptr;
  CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
  watch_replies(callbacks);
  watch_connection(callbacks);
  nghttp2_session_callbacks_set_select_padding_callback(callbacks, pad_headers);
  nghttp2_option* options = nullptr;
  CHECK(nghttp2_option_new(&options) == 0);
  // nghttp2 limits ignored frames, such as late replies, by the real time. No run may depend on it.
  if (nghttp2_option_set_glitch_rate_limit != nullptr)
    nghttp2_option_set_glitch_rate_limit(options, UINT64_MAX, 0);
  CHECK(nghttp2_session_client_new2(&http2_, callbacks, this, options) == 0);
  nghttp2_option_del(options);
  nghttp2_session_callbacks_del(callbacks);
  CHECK(nghttp2_submit_settings(http2_, NGHTTP2_FLAG_NONE, nullptr, 0) == 0);
  // With so large a window, a run sends no further updates for the connection.
  CHECK(nghttp2_submit_window_update(http2_, NGHTTP2_FLAG_NONE, 0, 1 << 30) == 0);
}

void GrpcChannel::Session::watch_replies(nghttp2_session_callbacks* callbacks) {
  nghttp2_session_callbacks_set_on_header_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                    std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                    std::uint8_t, void* user) {
        Call& call = of(user).call_;
        if (frame->hd.stream_id == call.stream && http2_bytes(name, name_size) == "grpc-status") {
          call.has_status_ok = http2_bytes(value, value_size) == "0";
        }
        return 0;
      });
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      callbacks, [](nghttp2_session*, std::uint8_t, std::int32_t stream, const std::uint8_t* data,
                    std::size_t size, void* user) {
        Call& call = of(user).call_;
        if (stream == call.stream) call.received += http2_bytes(data, size);
        return 0;
      });
  nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session*, std::int32_t stream, std::uint32_t code, void* user) {
        Call& call = of(user).call_;
        if (stream != call.stream) return 0;
        call.has_ended = true;
        call.reset_code = code;
        return 0;
      });
}

void GrpcChannel::Session::watch_connection(nghttp2_session_callbacks* callbacks) {
  nghttp2_session_callbacks_set_on_frame_recv_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* user) {
        if (frame->hd.type == NGHTTP2_GOAWAY) of(user).is_closing_ = true;
        return 0;
      });
  // nghttp2 reports most violations of the protocol only by sending this frame.
  nghttp2_session_callbacks_set_on_frame_send_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* user) {
        if (frame->hd.type == NGHTTP2_GOAWAY) of(user).is_broken_ = true;
        return 0;
      });
}

// The network's choices depend on the sizes of writes. Headers are padded to their plain size, so
// that a stored failure does not depend on how well the library compresses them.
ssize_t GrpcChannel::Session::pad_headers(nghttp2_session*, const nghttp2_frame* frame,
                                          std::size_t most, void* user) {
  const bool is_headers = frame->hd.type == NGHTTP2_HEADERS;
  const std::size_t wanted = is_headers ? of(user).call_.plain_header_bytes : 0;
  return static_cast<ssize_t>(std::max(frame->hd.length, std::min(wanted, most)));
}

ssize_t GrpcChannel::Session::read_request(nghttp2_session*, std::int32_t stream,
                                           std::uint8_t* into, std::size_t room,
                                           std::uint32_t* flags, nghttp2_data_source*, void* user) {
  Call& call = of(user).call_;
  if (stream != call.stream) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  const std::size_t size = call.unsent.copy(reinterpret_cast<char*>(into), room);
  call.unsent.erase(0, size);
  if (call.unsent.empty()) *flags |= NGHTTP2_DATA_FLAG_EOF;
  return static_cast<ssize_t>(size);
}

void GrpcChannel::Session::begin_call(std::string_view method, BytesView request) {
  const std::array fields = {http2_field(":method", "POST"),
                             http2_field(":scheme", "http"),
                             http2_field(":path", method),
                             http2_field(":authority", "localhost"),
                             http2_field("content-type", "application/grpc"),
                             http2_field("te", "trailers")};
  call_ = {.unsent = grpc_prefix(request.size()) + Bytes(request)};
  for (const nghttp2_nv& field : fields) {
    // A plain field has a byte for its kind, and one for each size (RFC 7541, 6.2.2).
    call_.plain_header_bytes += 3 + field.namelen + field.valuelen;
  }
  const nghttp2_data_provider body{.source = {}, .read_callback = read_request};
  call_.stream =
      nghttp2_submit_request(http2_, nullptr, fields.data(), fields.size(), &body, nullptr);
  CHECK(call_.stream > 0);
  collect_output();
}

void GrpcChannel::Session::cancel_call() {
  CHECK(nghttp2_submit_rst_stream(http2_, NGHTTP2_FLAG_NONE, call_.stream, NGHTTP2_CANCEL) == 0);
  collect_output();
}

Trouble GrpcChannel::Session::trouble() const {
  CHECK(call_.has_ended);
  if (call_.reset_code == NGHTTP2_REFUSED_STREAM && is_closing_) return "it is shutting down";
  if (call_.reset_code != NGHTTP2_NO_ERROR) return "it broke the call off";
  const BytesView data = call_.received;
  const bool is_whole = data.size() >= kGrpcPrefixBytes &&
                        data.starts_with(grpc_prefix(data.size() - kGrpcPrefixBytes));
  if (is_whole && call_.has_status_ok) return {};
  return {"it answered with a gRPC error", "with a gRPC error"};
}

// Single bytes let this stop right after a frame. Each frame's answer is then a write of its own,
// however the network has divided the input.
Result<void> GrpcChannel::Session::advance() {
  const sim::TripwireLifted lifted;  // nghttp2 reads the clock even for a limit that is off.
  std::size_t used = 0;
  while (used < input_.size() && output_.empty() && !call_.has_ended) {
    const auto byte = static_cast<std::uint8_t>(input_[used++]);
    is_broken_ = nghttp2_session_mem_recv(http2_, &byte, 1) < 0;
    if (!is_broken_) collect_output();
    if (is_broken_) {
      return Error{ErrorCode::corrupt, fmt::format("'{}' is not HTTP/2", printable(input_))};
    }
  }
  input_.erase(0, used);
  return {};
}

void GrpcChannel::Session::collect_output() {
  const std::uint8_t* data = nullptr;
  while (const ssize_t size = nghttp2_session_mem_send(http2_, &data)) {
    CHECK(size > 0);
    output_ += http2_bytes(data, static_cast<std::size_t>(size));
  }
}

GrpcChannel::GrpcChannel(Env& env, std::string server) : env_(env), server_(std::move(server)) {}
GrpcChannel::GrpcChannel(GrpcChannel&& other) noexcept = default;
GrpcChannel::~GrpcChannel() = default;

GrpcReply GrpcChannel::call(std::string_view method, BytesView request, Deadline deadline) {
  if (const Result<void> connected = connect(deadline); !connected) {
    return {.trouble = failure(connected.error().message).trouble, .was_sent = false};
  }
  session_->begin_call(method, request);
  while (!session_->call().has_ended) {
    if (const Result<void> sent = flush(deadline); !sent) return failure(sent.error().message);
    if (const Result<void> received = receive(deadline); !received) {
      return give_up(received.error());
    }
  }
  if (session_->is_closing()) connection_.reset();
  if (const Trouble why = session_->trouble(); !why.empty()) return failure(why);
  return {.message = session_->call().received.substr(kGrpcPrefixBytes)};
}

Result<void> GrpcChannel::connect(Deadline deadline) {
  if (connection_) return {};
  TRY(connection_, env_.network.connect(server_, deadline));
  session_ = std::make_unique<Session>();
  silent_calls_ = 0;
  return {};
}

Result<void> GrpcChannel::flush(Deadline deadline) {
  const Bytes output = session_->take_output();
  if (output.empty()) return {};
  Result<void> sent = connection_->write(output, deadline);
  if (!sent) connection_.reset();  // Half a frame may have been written.
  return sent;
}

Result<void> GrpcChannel::receive(Deadline deadline) {
  if (session_->needs_input()) {
    std::array<char, 4096> part = {};
    TRY(const std::size_t count, connection_->read(part, deadline));
    if (count == 0) return Error{ErrorCode::connection_lost, "it closed the connection"};
    session_->add_input({part.data(), count});
    silent_calls_ = 0;
  }
  return session_->advance();
}

GrpcReply GrpcChannel::give_up(const Error& error) {
  constexpr int kMaxSilentCalls = 3;
  if (error.code == ErrorCode::timed_out && !session_->is_closing() &&
      ++silent_calls_ < kMaxSilentCalls) {
    session_->cancel_call();
  } else {
    connection_.reset();
  }
  return failure(error.message);
}

GrpcReply GrpcChannel::failure(const Trouble& why) const {
  const bool is_named = why.contains(server_);
  return {.trouble = is_named ? why : why.prefixed(server_ + ": ")};
}

}  // namespace keelson::programs
