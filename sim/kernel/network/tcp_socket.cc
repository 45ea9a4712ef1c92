// Tested by tests/sim/kernel/network_faults_test.cc.
#include "sim/kernel/network/tcp_socket.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/network/interfaces.h"
#include "sim/kernel/network/network_stack.h"
#include "sim/kernel/network/tcp.h"
#include "sim/kernel/port_forwarding.h"
#include "sim/kernel/tracing/memory.h"
#include "sim/machine.h"

namespace keelson::packaged {

namespace {

// Linux grows the receive buffer to hold what SO_RCVLOWAT asks for, up to this size.
constexpr int kLowWaterLimit = 3 << 20;

std::size_t low_water_of(const SocketOptions& options) {
  return std::min(options.receive_low_water, kLowWaterLimit);
}

std::size_t receive_capacity_of(const SocketOptions& options) {
  return std::max<std::size_t>(options.receive_buffer, low_water_of(options));
}

}  // namespace

TcpSocket::TcpSocket(Kernel& kernel, int family, uid_t its_owner)
    : InetSocket(kernel, {family, SOCK_STREAM, IPPROTO_TCP}, its_owner,
                 kernel.network().tcp().ports),
      tcp_(stack_.tcp()),
      state_(TCP_CLOSE) {
  options.send_buffer = 16384;
  options.receive_buffer = 131072;
}

TcpSocket::~TcpSocket() {
  const bool is_abrupt = options.lingering.l_onoff != 0 && options.lingering.l_linger == 0;
  if (!has_peer() || !incoming_.empty() || is_abrupt) {
    abort();
  } else {
    if (state_ != TCP_CLOSE_WAIT) ports_.begin_time_wait(*this);
    if (!is_write_shut_) path_->finish();
  }
  tcp_.cancel_timer(*this);
}

bool TcpSocket::has_peer() const {
  return state_ == TCP_ESTABLISHED || state_ == TCP_CLOSE_WAIT || state_ == TCP_FIN_WAIT2;
}

bool TcpSocket::is_listening() const {
  return state_ == TCP_LISTEN;
}

Outcome TcpSocket::listen(Thread&, std::size_t backlog) {
  if (phase_ != Phase::unconnected || (state_ != TCP_CLOSE && !is_listening())) return -EINVAL;
  backlog_ = backlog;
  kernel_.changed();
  if (is_listening()) return 0;
  if (!ensure_port() || ports_.is_taken(*this, claim()) || tcp_.add_listener(*this) < 0) {
    return -EADDRINUSE;
  }
  state_ = TCP_LISTEN;
  is_read_shut_ = is_write_shut_ = false;
  return 0;
}

TcpSocket& TcpSocket::add_unaccepted(const IpEndpoint& its_local, const IpEndpoint& its_remote) {
  CHECK(is_listening() && !is_backlog_full());
  TcpSocket& socket =
      *unaccepted_.emplace_back(std::make_shared<TcpSocket>(kernel_, kind.family, owner));
  socket.options = options;
  socket.local_.address = its_local.address;
  socket.take_port(its_local.port);
  socket.remote_ = its_remote;
  socket.phase_ = Phase::connected;
  socket.state_ = TCP_SYN_SENT;
  socket.on_opened();
  changed(kReadEvents);
  return socket;
}

void TcpSocket::use_path(std::unique_ptr<TcpPath> path) {
  CHECK(path_ == nullptr);
  path_ = std::move(path);
  path_->on_read();
}

Outcome TcpSocket::accept(std::shared_ptr<Socket>& accepted) {
  if (!is_listening()) return -EINVAL;
  if (unaccepted_.empty()) return -EAGAIN;
  if (is_backlog_full()) kernel_.changed();
  accepted = std::move(unaccepted_.front());
  unaccepted_.pop_front();
  return 0;
}

Outcome TcpSocket::connect(Thread& thread, BytesView name) {
  if (family_in(name) < 0) return -EINVAL;
  if (family_in(name) == AF_UNSPEC) {
    const bool was_open = has_peer() || state_ == TCP_SYN_SENT;
    disconnect();
    if (was_open) error_ = ECONNRESET;
    return 0;
  }
  if (phase_ == Phase::connected) return -EISCONN;
  const bool is_first = phase_ == Phase::unconnected;
  if (is_first) {
    if (state_ != TCP_CLOSE) return -EISCONN;
    if (const Outcome bad = begin_connect(name)) return bad;
    if (!blocks()) return -EINPROGRESS;
  }
  const Outcome waited = SocketWait(
      thread, blocks(), options.send_timeout)([&] { return state_ == TCP_SYN_SENT ? -EAGAIN : 0; });
  if (waited == -EAGAIN) return is_first ? -EINPROGRESS : -EALREADY;
  if (waited < 0) return waited;
  if (state_ != TCP_CLOSE) {
    phase_ = Phase::connected;
    return 0;
  }
  const Outcome error = take_error();
  disconnect();
  return error != 0 ? error : -ECONNABORTED;
}

bool TcpSocket::is_in_use(const IpEndpoint& from, const IpEndpoint& to) const {
  return std::ranges::any_of(ports_.sockets_on(from.port), [&](const auto& entry) {
    const InetSocket& other = *entry.second;
    return other.state() != TCP_CLOSE && other.local() == from && other.remote() == to;
  });
}

Outcome TcpSocket::begin_connect(BytesView name) {
  IpEndpoint to;
  IpAddress source;
  if (const Outcome bad = read_destination(name, to)) return bad;
  if (const Outcome bad = route(to.address, source)) return bad;
  if (to.address.is_multicast() || interfaces_.is_broadcast(to.address)) return -ENETUNREACH;
  if (!ensure_port() || is_in_use({source, local_.port}, to)) return -EADDRNOTAVAIL;
  local_.address = source;
  remote_ = to;
  state_ = TCP_SYN_SENT;
  phase_ = Phase::connecting;
  error_ = tries_ = 0;
  is_read_shut_ = is_write_shut_ = false;
  last_heard_ = kernel_.env.clock.now();
  try_to_open();
  return 0;
}

// Called again after 1, 2, 4, ... seconds without an answer, when Linux sends its SYN again.
void TcpSocket::try_to_open() {
  CHECK(state_ == TCP_SYN_SENT);
  const std::optional<Duration> patience = user_timeout();
  const Duration left =
      patience ? last_heard_ + *patience - kernel_.env.clock.now() : Duration::max();
  if (tries_ > options.number(SOL_TCP, TCP_SYNCNT) || left <= Duration::zero()) return time_out();
  if (NameServer* const server = stack_.name_server_at(remote_)) {
    use_path(make_name_server_path(*this, *server));
    return on_opened();
  }
  const bool is_local = interfaces_.is_local(remote_.address);
  TcpSocket* const listener = is_local ? tcp_.find_listener(remote_, local_.port) : nullptr;
  if (!path_ && listener != nullptr && !listener->is_backlog_full()) {
    TcpSocket& other = listener->add_unaccepted(remote_, local_);
    auto [own_path, other_path] = make_loopback_paths(*this, other);
    other.use_path(std::move(other_path));
    use_path(std::move(own_path));
    return on_opened();
  }
  if (!path_ && listener == nullptr && !interfaces_.is_isolated(remote_.address)) {
    auto machine = is_local ? kernel_.machine.name() : interfaces_.machine_at(remote_.address);
    if (is_local && !tcp_.has_foreign_listener(remote_.port)) {
      const bool may_forward = tcp_.forwarding && remote_.address.is_loopback();
      machine = may_forward ? tcp_.forwarding->machine_for(remote_.port) : std::nullopt;
      if (!machine) return on_reset();
    }
    if (!machine) return fail(EHOSTUNREACH);
    auto& network = static_cast<sim::SimEndpoint&>(kernel_.env.network);
    use_path(make_wire_path(*this, kernel_.env.scheduler,
                            network.begin_connect(local_.port, *machine, remote_.port)));
  }
  const std::chrono::seconds pause(std::min(1 << std::min(tries_++, 7), 120));
  tcp_.set_timer(*this, std::min<Duration>(pause, left));
}

void TcpSocket::on_opened() {
  if (state_ != TCP_SYN_SENT) return;
  state_ = TCP_ESTABLISHED;
  // Linux tunes the send buffer to the interface. It starts small on Ethernet, but grows at once.
  if (!options.has_fixed_send_buffer) {
    options.send_buffer = interfaces_.is_local(remote_.address) ? 2626560 : 332800;
  }
  last_heard_ = kernel_.env.clock.now();
  tries_ = 0;
  blocked_since_.reset();
  arm_timer();
  changed(kAllEvents);
}

void TcpSocket::on_finish() {
  if (state_ != TCP_ESTABLISHED && state_ != TCP_FIN_WAIT2) return;
  has_ended_ = is_read_shut_ = true;
  if (state_ == TCP_ESTABLISHED) {
    state_ = TCP_CLOSE_WAIT;
  } else {
    ports_.begin_time_wait(*this);
    enter_closed();
  }
  changed(kAllEvents);
}

void TcpSocket::on_reset() {
  // A closed socket of this machine that sends a reset does not wait any longer.
  if (has_peer()) ports_.end_time_wait({remote_, local_});
  fail(state_ == TCP_SYN_SENT ? ECONNREFUSED : state_ == TCP_CLOSE_WAIT ? EPIPE : ECONNRESET);
}

void TcpSocket::fail(int error) {
  if (state_ == TCP_CLOSE) return;
  CHECK(!is_listening());
  error_ = error;
  enter_closed();
  changed(kAllEvents);
}

void TcpSocket::enter_closed() {
  state_ = TCP_CLOSE;
  is_read_shut_ = is_write_shut_ = true;
  tcp_.cancel_timer(*this);
  release_port();
}

void TcpSocket::abort() {
  if (state_ == TCP_CLOSE) return;
  if (is_listening()) tcp_.remove_listener(*this);
  enter_closed();
  if (path_) path_->abort();
  for (const auto& socket : unaccepted_) socket->abort();
  unaccepted_.clear();
}

void TcpSocket::disconnect() {
  abort();
  path_.reset();
  phase_ = Phase::unconnected;
  consume(incoming_.size());
  has_ended_ = is_read_shut_ = is_write_shut_ = false;
  forget_source();
  changed(kAllEvents);
}

Outcome TcpSocket::shutdown(bool reading, bool writing) {
  if (state_ == TCP_SYN_SENT) error_ = ECONNRESET;
  if (state_ == TCP_SYN_SENT || (is_listening() && reading)) {
    disconnect();
    return 0;
  }
  if (is_listening()) return 0;
  const bool was_closed = state_ == TCP_CLOSE;
  if (!was_closed) phase_ = Phase::connected;
  const bool finishes = writing && can_send();
  is_read_shut_ |= reading;
  is_write_shut_ |= writing;
  if (finishes) {
    if (state_ == TCP_CLOSE_WAIT) {
      enter_closed();
    } else {
      state_ = TCP_FIN_WAIT2;
    }
    path_->finish();
  }
  changed(kAllEvents);
  return was_closed ? -ENOTCONN : 0;
}

Outcome TcpSocket::set_option(Thread& thread, int level, int name, BytesView value) {
  const Outcome outcome = InetSocket::set_option(thread, level, name, value);
  if (outcome < 0) return outcome;
  const bool is_user_timeout = level == SOL_TCP && name == TCP_USER_TIMEOUT;
  if (is_user_timeout && path_) path_->on_user_timeout();
  if (!has_peer()) return outcome;
  if (is_user_timeout) watch_unsent_bytes();
  if (is_user_timeout || (level == SOL_SOCKET && name == SO_KEEPALIVE) ||
      (level == SOL_TCP && name == TCP_KEEPIDLE)) {
    arm_timer();
  }
  if (level == SOL_SOCKET) path_->on_read();  // The receive buffer may have grown.
  return 0;
}

Bytes TcpSocket::info() const {
  constexpr std::size_t kSizeOnLinux = 232;  // The C library declares only the older fields.
  const bool is_local = interfaces_.is_local(remote_.address);
  tcp_info about = {};
  about.tcpi_state = static_cast<std::uint8_t>(state_);
  about.tcpi_snd_cwnd = 10;
  about.tcpi_reordering = 3;
  if (is_listening()) {
    about.tcpi_unacked = static_cast<std::uint32_t>(unaccepted_.size());
    about.tcpi_sacked = static_cast<std::uint32_t>(backlog_);
  } else if (has_peer()) {
    about.tcpi_rto = 200'000;
    about.tcpi_pmtu = is_local ? 65535 : 1500;
    about.tcpi_snd_mss = about.tcpi_rcv_mss = about.tcpi_advmss = about.tcpi_pmtu - 52;
    about.tcpi_rcv_space = options.receive_buffer / 2;
  }
  Bytes bytes = packed_value(about);
  bytes.resize(kSizeOnLinux);
  return bytes;
}

Outcome TcpSocket::get_option(int level, int name, Bytes& value) {
  if (level == SOL_TCP && name == TCP_INFO) {
    value = info();
  } else if (level == SOL_TCP && name == TCP_MAXSEG && has_peer()) {
    value = packed_value(unpacked_value<tcp_info>(info()).tcpi_snd_mss);
  } else {
    return InetSocket::get_option(level, name, value);
  }
  return 0;
}

// TCP sockets send and receive bytes here.

bool TcpSocket::can_send() const {
  return state_ == TCP_ESTABLISHED || state_ == TCP_CLOSE_WAIT;
}

std::size_t TcpSocket::send_capacity() const {
  // Linux fills a whole segment before it looks at the size of the buffer.
  return std::max(options.send_buffer, 32768);
}

std::size_t TcpSocket::unsent_size() const {
  return has_peer() ? path_->unsent_size() : 0;
}

// A writer is woken when a third of the buffer is free.
bool TcpSocket::has_send_room() const {
  return unsent_size() * 3 <= send_capacity() * 2;
}

std::size_t TcpSocket::receive_room() const {
  return receive_capacity_of(options) - std::min(receive_capacity_of(options), incoming_.size());
}

std::size_t TcpSocket::excess_size() const {
  return incoming_.size() - std::min(receive_capacity_of(options), incoming_.size());
}

std::size_t TcpSocket::unread_size() const {
  return urgent_at_ && !options.is_on(SOL_SOCKET, SO_OOBINLINE) ? *urgent_at_ : incoming_.size();
}

void TcpSocket::on_room() {
  watch_unsent_bytes();
  if (!wants_room_ || !has_send_room()) return;
  wants_room_ = false;
  changed(kWriteEvents);
}

Outcome TcpSocket::send_some(SocketMessage& message) {
  if (state_ == TCP_SYN_SENT) return -EAGAIN;
  if (error_ != 0 || !can_send()) {
    if (message.data.done() > 0) return 0;  // The next call reports the error.
    return error_ != 0 ? take_error() : -EPIPE;
  }
  CHECK(!is_write_shut_);
  while (message.data.left() > 0 && can_send()) {
    const std::size_t room = send_capacity() - std::min(send_capacity(), unsent_size());
    if (room == 0) {
      wants_room_ = true;
      return -EAGAIN;
    }
    Bytes bytes;
    if (!message.data.take(std::min(room, message.data.left()), bytes)) return -EFAULT;
    if (!path_->send(bytes, message.has(MSG_OOB) && message.data.left() == 0)) {
      kernel_.unsupported("MSG_OOB between machines", -EOPNOTSUPP);  // It arrives in line.
    }
    watch_unsent_bytes();
  }
  return 0;
}

Outcome TcpSocket::send(Thread& thread, SocketMessage& message) {
  if (message.has(MSG_FASTOPEN)) {
    if (const Outcome bad = connect(thread, message.name)) return bad;
  }
  const Outcome sent =
      message.data.done_or(wait_to_send(thread, message)([&] { return send_some(message); }));
  if (sent == -EPIPE && !message.has(MSG_NOSIGNAL)) thread.raise(SIGPIPE);
  return sent;
}

void TcpSocket::on_bytes(BytesView bytes, bool is_urgent) {
  CHECK(!bytes.empty());
  if (!has_peer()) return;
  if (is_read_shut_ && is_write_shut_) {
    path_->abort();
    return fail(ECONNRESET);
  }
  if (is_urgent && urgent_at_ == 0 && !options.is_on(SOL_SOCKET, SO_OOBINLINE)) consume(1);
  incoming_.append(bytes);
  last_heard_ = kernel_.env.clock.now();
  tries_ = 0;
  if (is_urgent) {
    urgent_at_ = incoming_.size() - 1;
    is_urgent_unread_ = true;
    signal_the_owner(SIGURG);
  }
  changed(kReadEvents | EPOLLPRI);
}

void TcpSocket::consume(std::size_t size) {
  incoming_.consume(size);
  if (urgent_at_ && *urgent_at_ >= size) {
    *urgent_at_ -= size;
  } else {
    urgent_at_.reset();
    is_urgent_unread_ = false;
  }
}

Outcome TcpSocket::receive_urgent(SocketMessage& message) {
  if (!is_urgent_unread_ || options.is_on(SOL_SOCKET, SO_OOBINLINE)) return -EINVAL;
  if (state_ == TCP_CLOSE && !has_ended_) return -ENOTCONN;
  CHECK(urgent_at_.has_value());
  is_urgent_unread_ = message.has(MSG_PEEK);
  message.result_flags |= MSG_OOB;
  return copy_datagram(incoming_.view().substr(*urgent_at_, 1), message);
}

// Returns 0 when the call is complete.
Outcome TcpSocket::receive_some(SocketMessage& message) {
  IoBuffer& data = message.data;
  const bool peeks = message.has(MSG_PEEK);
  if (peeks) data.move_to(0);
  while (!incoming_.empty()) {
    // A read stops before the urgent byte, and the next one skips it.
    if (urgent_at_ == 0 && data.done() > 0) return 0;
    const std::size_t skipped = urgent_at_ == 0 && !options.is_on(SOL_SOCKET, SO_OOBINLINE) ? 1 : 0;
    const std::size_t limit = urgent_at_ > 0 ? std::min(*urgent_at_, data.left()) : data.left();
    const BytesView bytes = incoming_.view().substr(skipped, limit);
    if (message.has(MSG_TRUNC)) {
      data.move_to(data.done() + bytes.size());
    } else if (!data.put(bytes)) {
      return -EFAULT;
    }
    if (!peeks) {
      consume(skipped + bytes.size());
      if (path_) path_->on_read();
    }
    if (data.left() == 0 || (peeks && urgent_at_ > 0)) return 0;
    if (peeks) break;
  }
  const std::size_t least = message.has(MSG_WAITALL) ? SIZE_MAX : low_water_of(options);
  if (data.done() > 0) return data.done() >= least || is_read_shut_ || error_ != 0 ? 0 : -EAGAIN;
  if (has_ended_) return 0;
  if (error_ != 0) return take_error();
  if (is_read_shut_) return 0;
  return state_ == TCP_CLOSE ? -ENOTCONN : -EAGAIN;
}

Outcome TcpSocket::receive(Thread& thread, SocketMessage& message) {
  if (message.has(MSG_ERRQUEUE)) return -EAGAIN;
  if (is_listening()) return -ENOTCONN;
  if (message.has(MSG_OOB)) return receive_urgent(message);
  return message.data.done_or(
      wait_to_receive(thread, message)([&] { return receive_some(message); }));
}

Outcome TcpSocket::ioctl(Thread& thread, std::uint64_t request, std::uint64_t argument) {
  if (request == SIOCATMARK) return write_value(thread.tracee(), argument, int{urgent_at_ == 0});
  return InetSocket::ioctl(thread, request, argument);
}

std::uint32_t TcpSocket::ready() const {
  if (is_listening()) return unaccepted_.empty() ? 0 : kReadEvents;
  std::uint32_t events = closing_events() | (state_ == TCP_CLOSE ? EPOLLHUP : 0U);
  if (state_ == TCP_SYN_SENT) return events;
  const std::size_t hidden = urgent_at_ == 0 && !options.is_on(SOL_SOCKET, SO_OOBINLINE) ? 1 : 0;
  if (incoming_.size() >= low_water_of(options) + hidden) events |= kReadEvents;
  if (is_urgent_unread_) events |= EPOLLPRI;
  if (is_write_shut_ || has_send_room()) return events | kWriteEvents;
  wants_room_ = true;
  return events;
}

// Keepalive and TCP_USER_TIMEOUT end a connection here. Retransmissions time out in its path.

std::optional<Duration> TcpSocket::user_timeout() const {
  const int milliseconds = options.number(SOL_TCP, TCP_USER_TIMEOUT);
  if (milliseconds == 0) return std::nullopt;
  return std::chrono::milliseconds(milliseconds);
}

void TcpSocket::on_timer() {
  if (state_ == TCP_SYN_SENT) return try_to_open();
  if (!has_peer()) return;
  if (blocked_since_) return time_out();
  keep_alive();
}

void TcpSocket::arm_timer() {
  CHECK(has_peer());
  tcp_.cancel_timer(*this);
  const bool probes =
      options.is_on(SOL_SOCKET, SO_KEEPALIVE) && !interfaces_.is_local(remote_.address);
  if (!blocked_since_ && !probes) return;
  const Instant due =
      blocked_since_ ? *blocked_since_ + user_timeout().value_or(Duration::zero())
                     : last_heard_ + std::chrono::seconds(options.number(SOL_TCP, TCP_KEEPIDLE));
  tcp_.set_timer(*this, std::max(due - kernel_.env.clock.now(), Duration(1)));
}

// TCP_USER_TIMEOUT also limits how long bytes wait for a peer that does not read.
void TcpSocket::watch_unsent_bytes() {
  if (!has_peer() || !path_) return;
  const std::size_t unsent = unsent_size();
  const bool has_progressed = unsent < std::exchange(unsent_before_, unsent);
  const bool is_blocked = unsent > 0 && user_timeout();
  if (is_blocked == blocked_since_.has_value() && !(is_blocked && has_progressed)) return;
  blocked_since_ = is_blocked ? std::optional(kernel_.env.clock.now()) : std::nullopt;
  arm_timer();
}

void TcpSocket::keep_alive() {
  const std::chrono::seconds idle(options.number(SOL_TCP, TCP_KEEPIDLE));
  const Duration silence = kernel_.env.clock.now() - last_heard_;
  if (silence < idle) return arm_timer();
  // Linux sends no probe while it waits for an acknowledgement of data.
  if (path_->is_retransmitting()) return tcp_.set_timer(*this, idle);
  const std::optional<Duration> patience = user_timeout();
  const bool gives_up = patience ? tries_ > 0 && silence >= *patience
                                 : tries_ >= options.number(SOL_TCP, TCP_KEEPCNT);
  if (gives_up) return time_out();
  switch (path_->probe()) {
    case sim::SimConnection::Probe::answer:
      last_heard_ = kernel_.env.clock.now();
      tries_ = 0;
      return arm_timer();
    case sim::SimConnection::Probe::silence:
      ++tries_;
      return tcp_.set_timer(*this, std::chrono::seconds(options.number(SOL_TCP, TCP_KEEPINTVL)));
    case sim::SimConnection::Probe::reset:
      path_->abort();
      return on_reset();
  }
}

void TcpSocket::time_out() {
  if (path_) path_->abort();
  fail(ETIMEDOUT);
}

}  // namespace keelson::packaged
