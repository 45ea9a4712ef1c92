// HttpServer: one listener's accept loop and its connections, each a fiber that reads a request,
// asks the handler, and writes the answer, until one side has had enough.
//
// Every wait has a limit: the first octet of a request (idle_time), its head (head_time), all of it
// (request_time), the handler (handle_time), and the answer (write_time). An answer with a source
// gets handle_time to make each piece, and write_time counts for each 64 KiB. A body that the
// handler streams is limited by its pace instead of request_time: a client may fall silent for
// body_idle_time, and must send body_window_bytes_min in every body_window_time that it lets us
// wait.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "core/http/http.h"
#include "core/http/http_parser.h"
#include "core/http/metrics.h"
#include "core/runtime/network.h"
#include "core/runtime/scheduler.h"
#include "core/runtime/task_group.h"

namespace keelson::api {

class RequestBody;
class RequestMemory;

struct HttpServerOptions {
  std::string listener;  // "admin", "s3": a label of metrics.
  HttpRequestParser::Limits request_limits = {};
  std::size_t connections_limit = 4096;  // Beyond: 503, and the connection is closed.
  // With this function, some connections beyond the limit may still send one request. It is
  // answered if the function returns true, so clients cannot lock probes out.
  std::function<bool(const HttpRequest& head)> is_probe = {};
  std::size_t spare_connections = 32;
  Duration idle_time = std::chrono::seconds(60);
  Duration head_time = std::chrono::seconds(10);
  Duration request_time = std::chrono::seconds(60);
  Duration handle_time = std::chrono::seconds(30);
  Duration write_time = std::chrono::seconds(30);
  Duration body_idle_time = std::chrono::seconds(30);
  Duration body_window_time = std::chrono::seconds(60);
  std::size_t body_window_bytes_min = 64 * 1024;
  // A request that this handler answers ends when its client closes the connection, be it only one
  // side of it: for one whose clients wait long, and must be given nothing once they have gone.
  const HttpHandler* long_waits = nullptr;
  // Fills in how the client is connected, before the request is handled. May be empty.
  std::function<void(const Connection&, HttpRequest&)> describe_client = {};
  RequestMemory* memory = nullptr;  // It outlives the server. Null: memory has no bound.
  // Makes the first piece of a source with a size before the head is sent. If that fails, the
  // client gets an error that says why, and not a broken connection.
  bool reads_ahead = false;
  // May add headers to each response. May be empty.
  std::function<void(HttpResponse&)> finish_response = {};
  // Requests of `long_waits` get this on top of handle_time.
  Duration long_wait_time = Duration::zero();
};

class HttpServer {
 public:
  // The references outlive the server.
  HttpServer(const Clock& clock, Scheduler& scheduler, Network& network, HttpHandler& handler,
             Metrics& metrics, HttpServerOptions options);
  // Kills what is left.
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  // Begins to accept. Errors: those of Network::listen. REQUIRES: called once.
  Result<void> start(const Address& address);

  // Where it listens. REQUIRES: started and not drained.
  Address address() const;

  // Every answer ends its connection from now on, so that clients who keep theirs open look
  // elsewhere for their next request, before drain() closes what they would send it on.
  void begin_drain() { draining_ = true; }

  // Suspends until the requests that are under way have ended and their answers have arrived, or
  // until the deadline. It serves on meanwhile, because a balancer cuts the requests of a node that
  // refuses its probes, and drops the answers that it has not passed on.
  // REQUIRES: begin_drain() was called.
  void await_requests(Deadline deadline);

  // Orderly end: accepts no more, closes connections that wait for a request, lets the requests in
  // flight finish until the deadline, and kills the rest. True if nothing had to be killed. Answers
  // given meanwhile carry "Connection: close".
  bool drain(Deadline deadline);

  // Breaks the connections whose requests have begun, and goes on listening. Never suspends.
  void cut_requests();

  std::size_t connection_count() const { return sessions_.size(); }
  std::size_t requests_in_flight() const { return requests_in_flight_; }

 private:
  struct Session;
  class InFlight;
  class ClientWatch;

  void accept_loop();
  void open_session(std::unique_ptr<Connection> connection, bool is_spare);
  bool make_room_for_spare();
  void refuse_connection(Connection& connection);
  void end_session(std::uint64_t id);

  void serve(Session& session);
  bool serve_one(Session& session);
  enum class Reading { complete, streamed, refused, closed };
  Reading read_request(Session& session);
  Reading read_body(Session& session, Deadline deadline);
  bool read_more(Session& session, Deadline deadline);
  bool respond(Session& session, RequestBody* body);
  bool answer(Session& session, HttpResponse& response, bool close);
  void count_answer(const HttpRequest& request, int status);
  bool stream(Session& session, BodySource& source, std::uint64_t sent);
  bool send_out(Session& session, Bytes more);
  bool refuse(Session& session, int status, std::string_view message);
  bool refuse_for_memory(Session& session);

  std::string_view date();

  const Clock& clock_;
  Scheduler& scheduler_;
  Network& network_;
  HttpHandler& handler_;
  const HttpServerOptions options_;

  bool draining_ = false;
  std::size_t requests_in_flight_ = 0;
  std::string date_;
  std::int64_t date_second_ = -1;

  Counter* answers_[6];  // By the status code's first digit.
  Counter& requests_;
  Counter& failures_;
  Counter& refused_connections_;
  Gauge& connections_gauge_;
  Gauge& in_flight_gauge_;

  std::unique_ptr<Listener> listener_;
  std::map<std::uint64_t, std::unique_ptr<Session>> sessions_;
  std::set<std::uint64_t> spare_sessions_;  // Those of the sessions that are beyond the limit.
  std::uint64_t next_session_ = 1;
  // Last, so that the fibers end before what they use.
  TaskGroup connection_fibers_;
  TaskGroup watch_fibers_;
  TaskGroup accept_fiber_;
};

}  // namespace keelson::api
