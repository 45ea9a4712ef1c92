// The names, connections and transfers of Unix sockets.
#include "sim/kernel/network/unix_socket.h"

#include <fmt/format.h>
#include <linux/capability.h>
#include <sys/epoll.h>
#include <sys/un.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/network/ip_address.h"
#include "sim/kernel/network/network_stack.h"

namespace keelson::packaged {

namespace {

std::optional<BytesView> unix_path_in(BytesView name) {
  if (name.size() <= sizeof(sa_family_t) || name.size() > sizeof(sockaddr_un)) return std::nullopt;
  if (family_in(name) != AF_UNIX) return std::nullopt;
  const BytesView path = name.substr(sizeof(sa_family_t));
  return path[0] == '\0' ? path : path.substr(0, path.find('\0'));
}

// Each type of socket has abstract names of its own.
std::string abstract_key(int type, BytesView path) {
  return std::to_string(type).append(path);
}

std::string file_key(const FileId& file) {
  return fmt::format("file {} {}", file.first, file.second);
}

constexpr std::size_t kUnixQueueLimit = 512;  // net.unix.max_dgram_qlen, as systemd sets it.

Outcome find_passed(Thread& thread, BytesView descriptors, PassedDescriptions& passed) {
  constexpr std::size_t kPassedLimit = 253;
  if (passed.size() + descriptors.size() / sizeof(int) > kPassedLimit) return -EINVAL;
  for (; descriptors.size() >= sizeof(int); descriptors.remove_prefix(sizeof(int))) {
    passed.push_back(thread.process.descriptors.find_any(unpacked_value<int>(descriptors)));
    if (!passed.back()) return -EBADF;
  }
  return 0;
}

Outcome check_claimed(const Thread& thread, const ucred& claimed) {
  const Credentials& own = thread.process.credentials;
  const auto is_among = [](unsigned id, const Ids& ids) {
    return id == ids.real || id == ids.effective || id == ids.saved;
  };
  if (claimed.uid == ~uid_t{0} || claimed.gid == ~gid_t{0}) return -EINVAL;
  const bool is_allowed = (claimed.pid == thread.process.id || own.can(CAP_SYS_ADMIN)) &&
                          (is_among(claimed.uid, own.user) || own.can(CAP_SETUID)) &&
                          (is_among(claimed.gid, own.group) || own.can(CAP_SETGID));
  if (!is_allowed) return -EPERM;
  return thread.kernel.find_process(claimed.pid) != nullptr ? 0 : -ESRCH;
}

// A description belongs to its kernel, and cannot outlive it.
Outcome refuse_passing(Kernel& kernel) {
  return kernel.unsupported("passing descriptors between containers", -EOPNOTSUPP);
}

}  // namespace

Bytes unix_name(BytesView path) {
  Bytes name = packed_value(sa_family_t{AF_UNIX}).append(path);
  if (!path.empty() && path[0] != '\0') name += '\0';
  return name;
}

void UnixSockets::dispose_of(PassedDescriptions passed) {
  for (auto& each : passed) disposed.push_back(std::move(each));
  if (std::exchange(is_disposing, true)) return;
  while (!disposed.empty()) {
    const std::shared_ptr<Description> last = std::move(disposed.back());
    disposed.pop_back();
  }
  is_disposing = false;
}

UnixSocket::UnixSocket(Kernel& kernel, int type, uid_t its_owner)
    : Socket(kernel, {AF_UNIX, type, 0}, its_owner), all_(kernel.network().unix_sockets()) {
  all_.by_inode.emplace(inode, this);
}

UnixSocket::~UnixSocket() {
  all_.by_inode.erase(inode);
  all_.by_key.erase(key_);
  if (const auto peer = peer_.lock(); peer && kind.type != SOCK_DGRAM) {
    peer->is_read_shut_ = peer->is_write_shut_ = true;
    if (!queue_.empty() || is_unaccepted_) peer->error_ = ECONNRESET;
    peer->changed(kAllEvents);
  }
  purge();
  kernel_.changed();
  wake_visitors();
}

void UnixSocket::wake_visitors() {
  for (const auto& each : visitors_) {
    const auto visitor = each.lock();
    if (visitor && (kind.type == SOCK_DGRAM || !visitor->has_peer_)) visitor->changed(kWriteEvents);
  }
}

void UnixSocket::purge() {
  unaccepted_.clear();
  while (!queue_.empty()) pop_piece();
}

UnixSocket::Identity UnixSocket::identity_of(const Thread& thread) {
  const Credentials& own = thread.process.credentials;
  return {{thread.process.id, own.user.effective, own.group.effective}, own.groups};
}

std::shared_ptr<UnixSocket> UnixSocket::self() {
  return std::static_pointer_cast<UnixSocket>(shared_from_this());
}

void UnixSocket::set_peer(const std::shared_ptr<UnixSocket>& peer) {
  has_peer_ = peer != nullptr;
  peer_ = peer;
  peer_path_ = peer ? peer->path_ : "";
}

void UnixSocket::make_pair(Thread& thread, UnixSocket& first, UnixSocket& second) {
  CHECK(first.kind.type == second.kind.type);
  first.set_peer(second.self());
  second.set_peer(first.self());
  first.peer_identity_ = second.peer_identity_ = identity_of(thread);
}

Outcome UnixSocket::take_key(std::string key, BytesView path) {
  if (!path_.empty()) return -EINVAL;
  if (!all_.by_key.emplace(key, this).second) return -EADDRINUSE;
  key_ = std::move(key);
  path_ = path;
  return 0;
}

Outcome UnixSocket::bind_automatically() {
  while (path_.empty()) {
    const Bytes path = '\0' + fmt::format("{:05x}", all_.next_automatic_name++);
    take_key(abstract_key(kind.type, path), path);
  }
  return 0;
}

Outcome UnixSocket::bind(Thread& thread, BytesView name) {
  if (name == unix_name("")) return bind_automatically();
  const auto path = unix_path_in(name);
  if (!path) return -EINVAL;
  if ((*path)[0] == '\0') return take_key(abstract_key(kind.type, *path), *path);
  FileId file;
  if (!path_.empty()) {
    const Outcome found = kernel_.files().find_socket(thread, std::string(*path), file);
    return found == 0 || found == -ECONNREFUSED ? -EADDRINUSE : -EINVAL;
  }
  const Outcome created = kernel_.files().create_socket(thread, std::string(*path), file);
  if (created < 0) return created;
  // The file system may have given the number of a removed socket's inode to this one.
  if (const auto old = all_.by_key.extract(file_key(file))) old.mapped()->key_.clear();
  return take_key(file_key(file), *path);
}

Outcome UnixSocket::look_up(Thread& thread, BytesView name, std::weak_ptr<UnixSocket>& found) {
  const auto path = unix_path_in(name);
  if (!path) return -EINVAL;
  std::string key = abstract_key(kind.type, *path);
  std::vector<Kernel*> kernels = {&kernel_};
  if ((*path)[0] != '\0') {
    FileId file;
    const Outcome outcome = kernel_.files().find_socket(thread, std::string(*path), file);
    if (outcome < 0) return outcome;
    key = file_key(file);
    kernels = kernel_.files().kernels_with(file);
  }
  for (Kernel* const kernel : kernels) {
    const auto& by_key = kernel->network().unix_sockets().by_key;
    const auto entry = by_key.find(key);
    if (entry == by_key.end()) continue;
    UnixSocket& target = *entry->second;
    if (target.kind.type != kind.type) return -EPROTOTYPE;
    found = target.self();
    if (!is_on_other_machine(target)) return 0;
    std::erase_if(target.visitors_,
                  [this](const auto& each) { return each.expired() || each.lock().get() == this; });
    target.visitors_.push_back(self());
    return 0;
  }
  return -ECONNREFUSED;
}

Outcome UnixSocket::connect_datagrams(Thread& thread, BytesView name) {
  std::weak_ptr<UnixSocket> found;
  if (family_in(name) != AF_UNSPEC) {
    if (const Outcome bad = look_up(thread, name, found)) return bad;
  }
  const auto target = found.lock();
  if (target && target->has_peer_ && !target->is_peer(*this)) return -EPERM;
  const auto old = peer_.lock();
  if (has_peer_ && (old != target || !old) && !queue_.empty()) {
    purge();
    if (old && old->is_peer(*this)) {
      old->error_ = ECONNRESET;
      old->changed(EPOLLERR);
    }
  }
  set_peer(target);
  return 0;
}

Outcome UnixSocket::connect(Thread& thread, BytesView name) {
  if (options.is_on(SOL_SOCKET, SO_PASSCRED)) bind_automatically();
  if (kind.type == SOCK_DGRAM) return connect_datagrams(thread, name);
  std::weak_ptr<UnixSocket> found;
  if (const Outcome bad = look_up(thread, name, found)) return bad;
  return SocketWait(thread, blocks(), options.send_timeout)([&]() -> Outcome {
    const auto listener = found.lock();
    return listener ? join(thread, *listener) : -ECONNREFUSED;
  });
}

Outcome UnixSocket::join(Thread& thread, UnixSocket& listener) {
  if (!listener.is_listening_ || listener.is_read_shut_) return -ECONNREFUSED;
  if (listener.unaccepted_.size() > listener.backlog_) return -EAGAIN;
  if (has_peer_) return -EISCONN;
  if (is_listening_) return -EINVAL;
  const auto other = std::make_shared<UnixSocket>(listener.kernel_, kind.type, listener.owner);
  other->path_ = listener.path_;
  other->is_unaccepted_ = true;
  make_pair(thread, *this, *other);
  peer_identity_ = listener.peer_identity_;
  // A process of another container has no id here.
  if (is_on_other_machine(listener))
    peer_identity_.credentials.pid = other->peer_identity_.credentials.pid = 0;
  listener.unaccepted_.push_back(other);
  listener.changed(kReadEvents);
  return 0;
}

Outcome UnixSocket::listen(Thread& thread, std::size_t backlog) {
  if (kind.type == SOCK_DGRAM) return -EOPNOTSUPP;
  if (path_.empty() || has_peer_) return -EINVAL;
  is_listening_ = true;
  backlog_ = backlog;
  peer_identity_ = identity_of(thread);
  kernel_.changed();
  wake_visitors();
  return 0;
}

Outcome UnixSocket::accept(std::shared_ptr<Socket>& accepted) {
  if (kind.type == SOCK_DGRAM) return -EOPNOTSUPP;
  if (!is_listening_) return -EINVAL;
  if (unaccepted_.empty()) return is_read_shut_ && blocks() ? -EINVAL : -EAGAIN;
  CHECK(unaccepted_.front()->is_unaccepted_);
  unaccepted_.front()->is_unaccepted_ = false;
  accepted = std::move(unaccepted_.front());
  unaccepted_.pop_front();
  accepted->options.set(SOL_SOCKET, SO_PASSCRED,
                        packed_value(options.number(SOL_SOCKET, SO_PASSCRED)));
  kernel_.changed();
  wake_visitors();
  return 0;
}

Outcome UnixSocket::shutdown(bool reading, bool writing) {
  is_read_shut_ |= reading;
  is_write_shut_ |= writing;
  changed(kAllEvents);
  if (const auto peer = peer_.lock(); peer && kind.type != SOCK_DGRAM) {
    peer->is_read_shut_ |= writing;
    peer->is_write_shut_ |= reading;
    peer->changed(kAllEvents);
  }
  return 0;
}

Outcome UnixSocket::get_option(int level, int name, Bytes& value) {
  if (level == SOL_SOCKET && name == SO_PEERCRED) {
    value = packed_value(peer_identity_.credentials);
  } else if (level == SOL_SOCKET && name == SO_PEERGROUPS) {
    if (peer_identity_.credentials.uid == ~uid_t{0}) return -ENODATA;
    for (const unsigned group : peer_identity_.groups) value += packed_value(group);
  } else {
    return Socket::get_option(level, name, value);
  }
  return 0;
}

Bytes UnixSocket::local_name() const {
  return unix_name(path_);
}

Bytes UnixSocket::peer_name() const {
  const auto peer = peer_.lock();
  return unix_name(peer ? peer->path_ : peer_path_);
}

std::uint32_t UnixSocket::ready() const {
  std::uint32_t events = closing_events();
  if (!queue_.empty() || !unaccepted_.empty()) events |= kReadEvents;
  if (is_listening_) return events;
  if (kind.type != SOCK_DGRAM && !has_peer_) events |= EPOLLHUP;
  const auto peer = peer_.lock();
  if (has_free_buffer() && !(peer && peer->is_full_for(*this)))
    events |= kWriteEvents | EPOLLWRBAND;
  return events;
}

// Unix sockets send and receive bytes, descriptors and credentials here.

bool UnixSocket::is_full_for(const UnixSocket& sender) const {
  return queue_.size() > kUnixQueueLimit && !is_peer(sender);
}

bool UnixSocket::has_free_buffer() const {
  return std::cmp_less(charged_ * 4, options.send_buffer);
}

std::size_t UnixSocket::unread_size() const {
  std::size_t size = 0;
  for (const Piece& piece : queue_) {
    size += piece.bytes.size() - piece.begin;
    if (kind.type == SOCK_DGRAM) break;
  }
  return size;
}

void UnixSocket::enqueue(Piece piece) {
  const auto sender = piece.sender.lock();
  CHECK(sender != nullptr);
  if (is_on_other_machine(*sender)) piece.credentials.pid = 0;
  sender->charged_ += charge_for(piece.bytes.size());
  all_.passed_count += piece.passed.size();
  queue_.push_back(std::move(piece));
  changed(kReadEvents);
}

void UnixSocket::pop_piece() {
  CHECK(!queue_.empty());
  Piece piece = std::move(queue_.front());
  queue_.pop_front();
  if (const auto sender = piece.sender.lock()) {
    CHECK(sender->charged_ >= charge_for(piece.bytes.size()));
    sender->charged_ -= charge_for(piece.bytes.size());
    if (sender->has_free_buffer()) sender->changed(kWriteEvents);
  }
  if (queue_.size() == kUnixQueueLimit && kind.type == SOCK_DGRAM) {
    for (const auto& [its_inode, socket] : all_.by_inode) {
      if (socket->is_peer(*this)) socket->changed(kWriteEvents);
    }
    wake_visitors();
  }
  if (piece.passed.empty()) return;
  all_.passed_count -= piece.passed.size();
  all_.dispose_of(std::move(piece.passed));
}

Outcome UnixSocket::begin_piece(Thread& thread, const SocketMessage& message, Piece& piece) {
  const Credentials& own = thread.process.credentials;
  piece.credentials = {thread.process.id, own.user.real, own.group.real};
  for (const ControlMessage& control : message.controls) {
    if (control.level != SOL_SOCKET) continue;
    Outcome outcome = -EINVAL;
    if (control.type == SCM_RIGHTS) {
      outcome = find_passed(thread, control.data, piece.passed);
    } else if (control.type == SCM_CREDENTIALS && control.data.size() == sizeof(ucred)) {
      piece.credentials = unpacked_value<ucred>(control.data);
      outcome = check_claimed(thread, piece.credentials);
    }
    if (outcome < 0) return outcome;
  }
  constexpr std::size_t kInFlightLimit = 1 << 16;
  if (!piece.passed.empty() && all_.passed_count > kInFlightLimit) return -ETOOMANYREFS;
  if (kind.type != SOCK_STREAM && options.is_on(SOL_SOCKET, SO_PASSCRED)) bind_automatically();
  piece.sender = self();
  piece.sender_path = path_;
  return 0;
}

Outcome UnixSocket::send(Thread& thread, SocketMessage& message) {
  Piece piece;
  if (const Outcome bad = begin_piece(thread, message, piece)) return bad;
  if (message.has(MSG_OOB)) {
    if (kind.type != SOCK_STREAM) return -EOPNOTSUPP;
    return kernel_.unsupported("MSG_OOB on a Unix socket", -EOPNOTSUPP);
  }
  if (kind.type != SOCK_STREAM) {
    const bool has_buffer = error_ == 0 && !is_write_shut_;
    const Outcome sent = send_datagram(thread, message, std::move(piece));
    // Linux frees the buffer of a refused datagram, which is an event for edge-triggered writers.
    if (has_buffer && sent < 0 && sent != -EAGAIN) changed(kWriteEvents);
    return sent;
  }
  if (!message.name.empty()) return has_peer_ ? -EISCONN : -EOPNOTSUPP;
  if (!has_peer_) return -ENOTCONN;
  const Outcome sent = send_stream(thread, message, std::move(piece));
  if (sent == -EPIPE && !message.has(MSG_NOSIGNAL)) thread.raise(SIGPIPE);
  return sent;
}

Outcome UnixSocket::send_stream(Thread& thread, SocketMessage& message, Piece piece) {
  constexpr std::size_t kPieceLimit = 36544;
  if (is_write_shut_) return -EPIPE;
  const SocketWait wait = wait_to_send(thread, message);
  while (message.data.left() > 0) {
    const Outcome outcome = wait([&]() -> Outcome {
      if (error_ != 0) return take_error();
      const auto peer = peer_.lock();
      if (is_write_shut_ || !peer || peer->is_read_shut_) return -EPIPE;
      if (!piece.passed.empty() && is_on_other_machine(*peer)) return refuse_passing(kernel_);
      if (std::cmp_greater_equal(charged_, options.send_buffer)) return -EAGAIN;
      const auto half = static_cast<std::size_t>(options.send_buffer / 2 - 64);
      Piece next = piece;
      if (!message.data.take(std::min({message.data.left(), half, kPieceLimit}), next.bytes)) {
        return -EFAULT;
      }
      piece.passed.clear();  // They go with the first piece.
      peer->enqueue(std::move(next));
      return 0;
    });
    if (outcome < 0) return message.data.done_or(outcome);
  }
  return message.data.done_or(0);
}

// Returns 0 if the receiver takes a datagram from this socket now.
Outcome UnixSocket::admit_datagram(const std::shared_ptr<UnixSocket>& receiver, bool is_to_peer) {
  if (error_ != 0) return take_error();
  if (is_write_shut_) return -EPIPE;
  if (std::cmp_greater_equal(charged_, options.send_buffer)) return -EAGAIN;
  if (!receiver) {
    if (kind.type != SOCK_DGRAM) return -EPIPE;
    if (is_to_peer) {
      set_peer(nullptr);
      purge();
    }
    return -ECONNREFUSED;
  }
  if (receiver->has_peer_ && !receiver->is_peer(*this)) return -EPERM;
  if (receiver->is_read_shut_) return -EPIPE;
  return receiver->is_full_for(*this) ? -EAGAIN : 0;
}

Outcome UnixSocket::send_datagram(Thread& thread, SocketMessage& message, Piece piece) {
  const bool is_to_peer = kind.type == SOCK_SEQPACKET || message.name.empty();
  if (is_to_peer && !has_peer_) return -ENOTCONN;
  if (std::cmp_greater(message.data.left(), options.send_buffer - 32)) return -EMSGSIZE;
  std::weak_ptr<UnixSocket> receiver = peer_;
  if (!is_to_peer) {
    if (const Outcome bad = look_up(thread, message.name, receiver)) return bad;
  }
  return wait_to_send(thread, message)([&]() -> Outcome {
    const auto alive = receiver.lock();
    if (const Outcome refusal = admit_datagram(alive, is_to_peer)) return refusal;
    if (!piece.passed.empty() && is_on_other_machine(*alive)) return refuse_passing(kernel_);
    if (!message.data.take(message.data.left(), piece.bytes)) return -EFAULT;
    alive->enqueue(std::move(piece));
    return message.data.done_or(0);
  });
}

// Gives the message all that came with the piece beside its bytes.
void UnixSocket::describe(Piece& piece, SocketMessage& message) {
  if (!piece.sender_path.empty()) message.name = unix_name(piece.sender_path);
  if (message.controls.empty() && options.is_on(SOL_SOCKET, SO_PASSCRED)) {
    message.controls.push_back({SOL_SOCKET, SCM_CREDENTIALS, packed_value(piece.credentials)});
  }
  message.passed = piece.passed;
  if (message.has(MSG_PEEK)) return;
  all_.passed_count -= piece.passed.size();
  piece.passed.clear();
}

Outcome UnixSocket::receive(Thread& thread, SocketMessage& message) {
  if (kind.type == SOCK_STREAM && (!has_peer_ || message.has(MSG_OOB))) return -EINVAL;
  if (kind.type == SOCK_STREAM) return receive_stream(thread, message);
  if (kind.type == SOCK_SEQPACKET && !has_peer_) return -ENOTCONN;
  return message.has(MSG_OOB) ? -EOPNOTSUPP : receive_datagram(thread, message);
}

Outcome UnixSocket::receive_stream(Thread& thread, SocketMessage& message) {
  IoBuffer& data = message.data;
  const bool peeks = message.has(MSG_PEEK);
  const std::size_t least = message.has(MSG_WAITALL) ? data.left() : options.receive_low_water;
  return data.done_or(wait_to_receive(thread, message)([&]() -> Outcome {
    for (std::size_t index = 0; index < queue_.size();) {
      Piece& piece = queue_[index];
      // Bytes of two senders are not joined if the receiver asks who sent them.
      if (!message.controls.empty() &&
          message.controls[0].data != packed_value(piece.credentials)) {
        return 0;
      }
      const BytesView bytes = BytesView(piece.bytes).substr(piece.begin, data.left());
      if (!data.put(bytes)) return -EFAULT;
      describe(piece, message);
      if (peeks) {
        ++index;
      } else if ((piece.begin += bytes.size()) == piece.bytes.size()) {
        pop_piece();
      }
      if (data.left() == 0 || !message.passed.empty()) return 0;
    }
    if (data.done() > 0 && (peeks || data.done() >= least)) return 0;
    if (error_ != 0) return take_error();
    return is_read_shut_ ? 0 : -EAGAIN;
  }));
}

Outcome UnixSocket::receive_datagram(Thread& thread, SocketMessage& message) {
  return wait_to_receive(thread, message)([&]() -> Outcome {
    if (error_ != 0) return take_error();
    if (queue_.empty()) {
      const bool sees_end = kind.type == SOCK_SEQPACKET || !message.has(MSG_DONTWAIT);
      return is_read_shut_ && sees_end ? 0 : -EAGAIN;
    }
    const Outcome size = copy_datagram(queue_.front().bytes, message);
    describe(queue_.front(), message);
    if (!message.has(MSG_PEEK)) pop_piece();
    return size;
  });
}

}  // namespace keelson::packaged
