#include "sim/kernel/network/tcp_socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/network/interfaces.h"
#include "sim/kernel/network/network_stack.h"
#include "sim/kernel/network/tcp.h"
#include "sim/kernel/port_forwarding.h"
#include "sim/machine.h"

namespace keelson::packaged {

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

}  // namespace keelson::packaged
