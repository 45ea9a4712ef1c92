// Tested by tests/core/http/http_server_test.cc.
#include "core/http/http_server.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "core/base/check.h"
#include "core/date/dates.h"
#include "core/http/client_buffer.h"
#include "core/http/date.h"
#include "core/http/request_reader.h"

namespace keelson::api {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t kReadBytes = 16 * 1024;
// How long, and for how much, a closing server goes on reading, so that the transport does not
// throw the answer away together with what the client still sends.
constexpr Duration kLingerTime = 1s;
constexpr std::size_t kLingerBytes = 8 * 1024 * 1024;
// Megabytes of an answer can wait in the sockets' buffers. The answer has arrived once its client
// closes the connection, or has had the time to read it at this pace. Thus an idle client whose
// last answer was small delays no drain.
constexpr std::uint64_t kSlowClientBytesPerSecond = 64 * 1024;
constexpr Duration kAcceptBackoff = 100ms;
constexpr Duration kAwaitInterval = 10ms;
constexpr std::string_view kTooMany = "too many connections";

}  // namespace

struct HttpServer::Session {
  Session(std::unique_ptr<Connection> stream, const HttpRequestParser::Limits& limits)
      : connection(std::move(stream)), peer(connection->peer()), reader(*connection, limits) {}

  HttpRequestParser& parser() { return reader.parser(); }

  std::unique_ptr<Connection> connection;
  const Address peer;
  std::uint64_t id = 0;
  Fiber* fiber = nullptr;
  RequestReader reader;
  HttpHandler* handler = nullptr;  // Of the request that is read or answered.
  bool waits_for_request = true;
  bool is_spare = false;       // It is beyond the limit, and serves one probe at most.
  bool answers_probe = false;  // It is spare, and its probe has no answer yet.
  RequestMemory::Account* memory = nullptr;  // Null if memory has no bound.
  std::string out;
  std::uint64_t answer_bytes = 0;          // The size of the latest answer so far.
  std::optional<Instant> arrives_by = {};  // The latest answer is large, and has arrived by then.
  bool is_half_closed = false;             // It can answer no further request.
};

// Counts a request while it is handled, however that ends.
class HttpServer::InFlight {
 public:
  explicit InFlight(HttpServer& server) : server_(server) { change(1); }
  ~InFlight() { change(-1); }
  InFlight(const InFlight&) = delete;
  InFlight& operator=(const InFlight&) = delete;

 private:
  void change(int amount) {
    server_.requests_in_flight_ += static_cast<std::size_t>(amount);
    server_.in_flight_gauge_.add(amount);
  }

  HttpServer& server_;
};

// Reads ahead while a request is handled, and ends the session when the client has closed it.
class HttpServer::ClientWatch {
 public:
  ClientWatch(HttpServer& server, Session& session) : server_(server) {
    fiber_ = &server.watch_fibers_.spawn(
        "http client watch", [&server, &session, running = Running(fiber_)]() mutable {
          const bool goes_on = session.reader.fill(kReadBytes, Deadline::never()).has_value();
          running.end();
          if (!goes_on) server.end_session(session.id);  // And with it the ClientWatch.
        });
  }
  ~ClientWatch() {
    if (fiber_ != nullptr) server_.watch_fibers_.kill(*fiber_);
  }
  ClientWatch(const ClientWatch&) = delete;
  ClientWatch& operator=(const ClientWatch&) = delete;

 private:
  // Goes with the fiber, and says so: when a process ends, its fibers do in any order, and this one
  // may never have had a turn.
  class Running {
   public:
    explicit Running(Fiber*& fiber) : fiber_(&fiber) {}
    Running(Running&& other) noexcept : fiber_(std::exchange(other.fiber_, nullptr)) {}
    ~Running() { end(); }

    void end() {
      if (fiber_ != nullptr) *std::exchange(fiber_, nullptr) = nullptr;
    }

   private:
    Fiber** fiber_;
  };

  HttpServer& server_;
  Fiber* fiber_ = nullptr;
};

HttpServer::HttpServer(const Clock& clock, Scheduler& scheduler, Network& network,
                       HttpHandler& handler, Metrics& metrics, HttpServerOptions options)
    : clock_(clock),
      scheduler_(scheduler),
      network_(network),
      handler_(handler),
      options_(std::move(options)),
      requests_(metrics.counter("keelson_http_requests_total", "Answers, without those of probes.",
                                {{"listener", options_.listener}})),
      failures_(metrics.counter("keelson_http_failures_total",
                                "Answers with 5xx other than 501, without those of probes.",
                                {{"listener", options_.listener}})),
      refused_connections_(metrics.counter("keelson_http_connections_refused_total",
                                           "Connections beyond the limit.",
                                           {{"listener", options_.listener}})),
      connections_gauge_(metrics.gauge("keelson_http_connections", "Open connections.",
                                       {{"listener", options_.listener}})),
      in_flight_gauge_(metrics.gauge("keelson_http_requests_in_flight", "Requests being handled.",
                                     {{"listener", options_.listener}})),
      connection_fibers_(scheduler),
      watch_fibers_(scheduler),
      accept_fiber_(scheduler) {
  CHECK(options_.connections_limit > 0);
  for (int digit = 1; digit <= 5; ++digit) {
    answers_[digit] =
        &metrics.counter("keelson_http_answers_total", "Answers, by class of status.",
                         {{"code", std::to_string(digit) + "xx"}, {"listener", options_.listener}});
  }
  answers_[0] = nullptr;
}

HttpServer::~HttpServer() {
  accept_fiber_.stop();
  connection_fibers_.stop();
  watch_fibers_.stop();
  sessions_.clear();  // Sessions whose fiber never had its first turn.
}

Result<void> HttpServer::start(const Address& address) {
  CHECK(listener_ == nullptr && !draining_);
  TRY(listener_, network_.listen(address));
  accept_fiber_.spawn("http accept", [this] { accept_loop(); });
  return {};
}

Address HttpServer::address() const {
  CHECK(listener_ != nullptr);
  return listener_->address();
}

void HttpServer::accept_loop() {
  for (;;) {
    auto connection = listener_->accept(Deadline::never());
    if (!connection) {
      scheduler_.sleep_for(kAcceptBackoff);
      continue;
    }
    const bool is_spare = sessions_.size() - spare_sessions_.size() >= options_.connections_limit;
    if (is_spare && !make_room_for_spare()) {
      refuse_connection(**connection);
    } else {
      open_session(*std::move(connection), is_spare);
    }
  }
}

// A probe is sent at once, so the oldest spare connection is the least likely to bring one.
bool HttpServer::make_room_for_spare() {
  if (!options_.is_probe) return false;
  if (spare_sessions_.size() < options_.spare_connections) return true;
  scheduler_.yield();  // After a burst, the spare connections have not read their requests yet.
  if (spare_sessions_.size() < options_.spare_connections) return true;
  const auto oldest = std::ranges::find_if(
      spare_sessions_, [this](std::uint64_t id) { return !sessions_.at(id)->answers_probe; });
  if (oldest == spare_sessions_.end()) return false;
  if (Session& session = *sessions_.at(*oldest); session.waits_for_request) {
    refuse_connection(*session.connection);
  }
  end_session(*oldest);
  return true;
}

void HttpServer::refuse_connection(Connection& connection) {
  refused_connections_.add();
  std::string out;
  HttpResponse response = handler_.refusal({}, 503, kTooMany);
  response.headers.set("Retry-After", "1");
  serialize(response, {.close = true, .date = date()}, out);
  // A fresh connection has room for it; if not, the client learns from the closing.
  (void)connection.write(out, Deadline{clock_.now()});
  connection.shutdown_write();
}

void HttpServer::open_session(std::unique_ptr<Connection> connection, bool is_spare) {
  const std::uint64_t id = next_session_++;
  Session& session =
      *(sessions_[id] = std::make_unique<Session>(std::move(connection), options_.request_limits));
  connections_gauge_.set(static_cast<std::int64_t>(sessions_.size()));
  session.id = id;
  session.is_spare = is_spare;
  if (is_spare) spare_sessions_.insert(id);
  session.connection->set_on_break([this, id] { end_session(id); });
  session.fiber = &connection_fibers_.spawn("http connection", [this, id, &session] {
    struct Forget {
      HttpServer& server;
      const std::uint64_t id;
      ~Forget() {
        server.sessions_.erase(id);
        server.spare_sessions_.erase(id);
        server.connections_gauge_.set(static_cast<std::int64_t>(server.sessions_.size()));
      }
    } forget{*this, id};
    serve(session);
  });
}

// The client has gone, so whatever its request is waiting for is wanted no more.
void HttpServer::end_session(std::uint64_t session_id) {
  const std::uint64_t id = session_id;  // The argument may belong to the connection that dies here.
  const auto found = sessions_.find(id);
  CHECK(found != sessions_.end());
  connection_fibers_.kill(*found->second->fiber);
  sessions_.erase(id);  // Nothing is left of it unless the fiber never had its first turn.
  spare_sessions_.erase(id);
  connections_gauge_.set(static_cast<std::int64_t>(sessions_.size()));
}

void HttpServer::await_requests(Deadline deadline) {
  CHECK(draining_);  // So each connection begins one more request at most.
  const std::uint64_t first_new = next_session_;
  // An idle client may never close. It must leave time for the requests that begin meanwhile.
  const Instant idle_end = clock_.now() + (deadline.at - clock_.now()) / 4 * 3;
  while (clock_.now() < deadline.at) {
    bool is_any_awaited = false;
    for (const auto& [id, session] : sessions_) {
      if (id >= first_new) break;
      const bool may_read = session->arrives_by > clock_.now() && idle_end > clock_.now();
      if (session->waits_for_request && !may_read) continue;
      is_any_awaited = true;
      // The client finds the end of the stream behind its answer, and then closes its own side.
      if (session->waits_for_request && !std::exchange(session->is_half_closed, true)) {
        session->connection->shutdown_write();
      }
    }
    if (!is_any_awaited) return;
    scheduler_.sleep_until(std::min(clock_.now() + kAwaitInterval, deadline.at));
  }
}

bool HttpServer::drain(Deadline deadline) {
  draining_ = true;
  accept_fiber_.stop();
  listener_.reset();
  for (auto next = sessions_.begin(); next != sessions_.end();) {
    const auto session = next++;
    if (session->second->waits_for_request) end_session(session->first);
  }
  const bool orderly = connection_fibers_.join(deadline);
  connection_fibers_.stop();
  sessions_.clear();
  spare_sessions_.clear();
  connections_gauge_.set(0);
  return orderly;
}

void HttpServer::cut_requests() {
  for (auto next = sessions_.begin(); next != sessions_.end();) {
    const auto session = next++;
    if (!session->second->waits_for_request) end_session(session->first);
  }
}

void HttpServer::serve(Session& session) {
  std::optional<RequestMemory::Account> memory;
  if (options_.memory != nullptr) session.memory = &memory.emplace(*options_.memory);
  for (bool goes_on = true; goes_on;) {
    goes_on = serve_one(session);
    if (session.out.capacity() > RequestMemory::kSmallBytes) std::string().swap(session.out);
    if (memory) memory->end_request();
  }
  session.parser().reset();
  session.answers_probe = false;
  session.connection->shutdown_write();
  const Instant soon = clock_.now() + kLingerTime;
  session.reader.read_away(kLingerBytes,
                           Deadline{std::max(soon, session.arrives_by.value_or(soon))});
}

// False once the connection is done with.
bool HttpServer::serve_one(Session& session) {
  session.parser().reset();
  session.handler = &handler_;
  session.waits_for_request = true;
  const Reading reading = read_request(session);
  HttpRequest& request = session.parser().request();
  request.peer = session.peer;
  if (options_.describe_client) options_.describe_client(*session.connection, request);
  request.arrived = clock_.now();
  switch (reading) {
    case Reading::closed:
      return false;
    case Reading::refused:
      return refuse(session, session.parser().error()->status, session.parser().error()->message);
    case Reading::complete:
      if (session.memory != nullptr && !session.memory->admit_to_handler(request)) {
        return refuse_for_memory(session);
      }
      return respond(session, nullptr);
    case Reading::streamed:
      break;
  }
  session.parser().stream_body();
  RequestBody body(clock_, *session.connection, session.reader,
                   {.idle_time = options_.body_idle_time,
                    .window_time = options_.body_window_time,
                    .window_bytes_min = options_.body_window_bytes_min});
  request.body_source = &body;
  request.step_time = options_.handle_time;
  return respond(session, &body) && body.skip();
}

// `body` is the one that is streamed, if it is.
bool HttpServer::respond(Session& session, RequestBody* body) {
  HttpRequest& request = session.parser().request();
  std::optional<InFlight> counted(std::in_place, *this);
  session.answers_probe = session.is_spare;
  std::optional<ClientWatch> watch;
  Duration time = options_.handle_time;
  if (session.handler == options_.long_waits) {
    watch.emplace(*this, session);
    time += options_.long_wait_time;
  }
  HttpResponse response = session.handler->handle(request, Deadline::in(clock_, time));
  watch.reset();
  if (!response.source) counted.reset();
  request.body_source = nullptr;
  if (request.body.size() > RequestMemory::kSmallBytes) Bytes().swap(request.body);
  if (session.memory != nullptr && !request.is("HEAD") &&
      !session.memory->admit_response(response)) {
    return refuse_for_memory(session);
  }
  const bool ends_with_connection =
      response.source && !response.source->size() && request.minor_version == 0;
  const bool close = draining_ || session.is_spare || !session.parser().keep_alive() ||
                     ends_with_connection || (body != nullptr && !body->can_be_skipped());
  // If a drain begins during the answer, its head has already invited the next request. So the
  // connection stays for as long as an idle one would.
  return answer(session, response, close) && !close && listener_ != nullptr;
}

HttpServer::Reading HttpServer::read_request(Session& session) {
  RequestReader& reader = session.reader;
  HttpRequestParser& parser = reader.parser();
  if (!reader.has_unread() &&
      !reader.fill(kReadBytes, Deadline::in(clock_, options_.idle_time))) {
    return Reading::closed;
  }
  session.arrives_by.reset();  // A client asks again when it has read its answer.
  if (session.is_half_closed) return Reading::closed;
  session.waits_for_request = false;
  const Deadline head_deadline = Deadline::in(clock_, options_.head_time);
  const Deadline request_deadline = Deadline::in(clock_, options_.request_time);
  for (;;) {
    reader.parse();
    if (parser.error()) return Reading::refused;
    if (parser.head_done()) break;
    if (!read_more(session, std::min(head_deadline, request_deadline))) return Reading::closed;
  }
  session.handler = &handler_.handler_of(parser.request());
  if (session.is_spare && !options_.is_probe(parser.request())) {
    refused_connections_.add();
    refuse(session, 503, kTooMany);
    return Reading::closed;
  }
  if (session.memory != nullptr) session.memory->begin_request(*session.handler);
  parser.set_body_limit(session.handler->body_limit(parser.request()));
  if (parser.error()) return Reading::refused;
  if (session.handler->streams_body(parser.request())) return Reading::streamed;
  return parser.done() ? Reading::complete : read_body(session, request_deadline);
}

HttpServer::Reading HttpServer::read_body(Session& session, Deadline deadline) {
  HttpRequestParser& parser = session.parser();
  Bytes& body = parser.request().body;
  const auto lacks = [&] {
    refuse_for_memory(session);
    return Reading::closed;
  };
  // If it fails, so does the read that follows.
  if (parser.expects_continue() && !session.reader.has_unread()) {
    (void)session.connection->write(kContinue, Deadline::in(clock_, options_.write_time));
  }
  ClientBuffer arrived(options_.memory);
  for (;;) {
    if (session.reader.has_unread()) session.reader.parse();
    if (parser.error()) return Reading::refused;
    if (parser.body_bytes() > RequestMemory::kSmallBytes && options_.memory != nullptr) {
      if (!arrived.append(std::exchange(body, {}))) return lacks();
    }
    if (parser.done()) break;
    if (!read_more(session, deadline)) return Reading::closed;
  }
  if (arrived.size() == 0) return Reading::complete;
  if (!options_.memory->admit_body(arrived.size())) return lacks();
  auto whole = arrived.take_all();
  if (!whole) {
    refuse(session, 503, whole.error().message);
    return Reading::closed;
  }
  body = *std::move(whole);
  return Reading::complete;
}

// False if half a request has come, and no more does.
bool HttpServer::read_more(Session& session, Deadline deadline) {
  const auto more = session.reader.fill(kReadBytes, deadline);
  if (more || more.error().code != ErrorCode::timed_out) return more.has_value();
  return refuse(session, 408, "the request took too long to arrive");
}

bool HttpServer::answer(Session& session, HttpResponse& response, bool close) {
  CHECK(response.status >= 200 && response.status <= 599);
  const HttpRequest& request = session.parser().request();
  const bool has_body = response.status != 204 && response.status != 304 && !request.is("HEAD");
  BodySource* const source = has_body ? response.source.get() : nullptr;
  Bytes first;
  if (source != nullptr && options_.reads_ahead && source->size().value_or(0) > 0) {
    auto piece = source->next(Deadline::in(clock_, options_.handle_time));
    if (!piece) {
      const Error& error = piece.error();
      return refuse(session, error.code == ErrorCode::corrupt ? 500 : 503, error.message);
    }
    first = *std::move(piece);
    if (first.size() > source->size()) return refuse(session, 500, "the body is too long");
  }
  if (options_.finish_response) options_.finish_response(response);
  count_answer(request, response.status);
  session.out.clear();
  serialize(response,
            {.head_request = request.is("HEAD"),
             .chunks = request.minor_version > 0,
             .close = close,
             .say_keep_alive = request.minor_version == 0,
             .date = date()},
            session.out);
  Bytes().swap(response.body);
  const std::uint64_t sent = first.size();
  session.answer_bytes = 0;
  const bool is_whole =
      send_out(session, std::move(first)) && (source == nullptr || stream(session, *source, sent));
  if (!is_whole) session.connection->reset();  // Part of it may be out: nothing else may follow.
  const std::chrono::seconds to_read(session.answer_bytes / kSlowClientBytesPerSecond);
  if (to_read > 0s)
    session.arrives_by = clock_.now() + std::min<Duration>(to_read, options_.idle_time);
  return is_whole;
}

void HttpServer::count_answer(const HttpRequest& request, int status) {
  answers_[status / 100]->add();
  if (options_.is_probe && options_.is_probe(request)) return;
  requests_.add();
  // A healthy node gives 501 to a client that asks for a feature that it lacks.
  if (status >= 500 && status != 501) failures_.add();
}

bool HttpServer::stream(Session& session, BodySource& source, std::uint64_t sent) {
  const std::optional<std::uint64_t> size = source.size();
  const bool in_chunks = !size && session.parser().request().minor_version > 0;
  for (bool is_end = false; !is_end;) {
    const bool queues = session.memory != nullptr && size;
    if (queues && !session.memory->admit_next_piece(*size - sent)) return false;
    Result<Bytes> piece = source.next(Deadline::in(clock_, options_.handle_time));
    if (!piece) return false;
    is_end = piece->empty();
    sent += piece->size();
    if (size && sent > *size) return false;  // What is beyond would be taken for another answer.
    session.out.clear();
    if (in_chunks) append_chunk(std::exchange(*piece, {}), session.out);
    if (!send_out(session, *std::move(piece))) return false;
  }
  return !size || sent == *size;
}

// Sends session.out and then `more`. The time limit begins anew whenever the client has taken some.
bool HttpServer::send_out(Session& session, Bytes more) {
  const auto write = [&](BytesView bytes) {
    return bytes.empty() ||
           session.connection->write(bytes, Deadline::in(clock_, options_.write_time));
  };
  session.answer_bytes += session.out.size() + more.size();
  if (session.out.size() + more.size() <= RequestMemory::kSmallBytes) {
    if (session.memory != nullptr) session.memory->end_read();
    return write(session.out += more);
  }
  ClientBuffer unsent(options_.memory);
  const bool has_room = unsent.try_append(std::exchange(session.out, {}));
  if (unsent.try_append(std::move(more)) && has_room && session.memory != nullptr) {
    session.memory->end_read();
  }
  while (unsent.size() > 0) {
    const auto some = unsent.take_some();
    if (!some || !write(*some)) return false;
  }
  return true;
}

// What cannot be understood cannot be told apart from what follows it, so a refusal is the last
// word.
bool HttpServer::refuse(Session& session, int status, std::string_view message) {
  const HttpRequest& head = session.parser().request();
  HttpResponse response = session.handler->refusal(head, status, message);
  if (status == 503) response.headers.set("Retry-After", "1");
  (void)answer(session, response, true);
  return false;
}

// The session ends, so no later request has the flag.
bool HttpServer::refuse_for_memory(Session& session) {
  session.parser().request().lacks_memory = true;
  return refuse(session, 503, kShortOfMemory);
}

std::string_view HttpServer::date() {
  const std::int64_t second = date::to_show(clock_) / 1000;
  if (second != date_second_) {
    date_ = http_date(second * 1000);
    date_second_ = second;
  }
  return date_;
}

}  // namespace keelson::api
