// UnixSocket: a socket of AF_UNIX, of any type. Through a file in a shared volume, its peer may be
// on another machine. That peer closes when its machine goes down, and no network fault parts them.
#pragma once

#include <deque>
#include <map>
#include <memory>

#include "sim/kernel/network/socket.h"

namespace keelson::packaged {

class UnixSocket;

// Returns the sockaddr_un of a path, which may be empty or abstract.
Bytes unix_name(BytesView path);

// The Unix sockets of a machine.
struct UnixSockets {
  // Destroys passed descriptions one after another. A chain of sockets that are in each other's
  // queues would overflow the stack otherwise.
  void dispose_of(PassedDescriptions passed);

  std::map<std::uint64_t, UnixSocket*> by_inode;
  std::map<std::string, UnixSocket*> by_key;  // A key stands for an abstract name or for a file.
  unsigned next_automatic_name = 1;
  std::size_t passed_count = 0;  // Descriptions that are in some queue.
  PassedDescriptions disposed;
  bool is_disposing = false;
};

class UnixSocket : public Socket {
 public:
  UnixSocket(Kernel& kernel, int type, uid_t its_owner);
  ~UnixSocket() override;

  static void make_pair(Thread& thread, UnixSocket& first, UnixSocket& second);

  Outcome bind(Thread& thread, BytesView name) override;
  Outcome connect(Thread& thread, BytesView name) override;
  Outcome listen(Thread& thread, std::size_t backlog) override;
  Outcome accept(std::shared_ptr<Socket>& accepted) override;
  Outcome shutdown(bool reading, bool writing) override;
  Outcome send(Thread& thread, SocketMessage& message) override;
  Outcome receive(Thread& thread, SocketMessage& message) override;
  Outcome get_option(int level, int name, Bytes& value) override;

  Bytes local_name() const override;
  Bytes peer_name() const override;
  bool has_peer() const override { return has_peer_; }
  bool is_listening() const override { return is_listening_; }
  std::size_t unread_size() const override;
  std::size_t unsent_size() const override { return charged_; }
  std::uint32_t ready() const override;

  // Drops all that has not been received or accepted.
  void purge();
  // Its name without the family. An abstract one begins with a zero byte.
  const Bytes& path() const { return path_; }

 private:
  struct Identity {
    ucred credentials = {0, ~uid_t{0}, ~gid_t{0}};
    std::vector<unsigned> groups = {};
  };
  // A datagram, or a piece of a stream. It counts in its sender's buffer until it is received.
  struct Piece {
    Bytes bytes;
    std::size_t begin = 0;
    PassedDescriptions passed;
    ucred credentials = {};
    std::weak_ptr<UnixSocket> sender;
    Bytes sender_path;
  };

  static Identity identity_of(const Thread& thread);
  bool is_on_other_machine(const UnixSocket& other) const { return &other.kernel_ != &kernel_; }
  // The socket may have room for a connection or a datagram now, or will never have any.
  void wake_visitors();
  std::shared_ptr<UnixSocket> self();
  bool is_peer(const UnixSocket& other) const { return peer_.lock().get() == &other; }
  void set_peer(const std::shared_ptr<UnixSocket>& peer);
  Outcome take_key(std::string key, BytesView path);
  Outcome bind_automatically();
  Outcome look_up(Thread& thread, BytesView name, std::weak_ptr<UnixSocket>& found);
  Outcome connect_datagrams(Thread& thread, BytesView name);
  Outcome join(Thread& thread, UnixSocket& listener);

  // Transfers.
  Outcome begin_piece(Thread& thread, const SocketMessage& message, Piece& piece);
  Outcome send_stream(Thread& thread, SocketMessage& message, Piece piece);
  Outcome send_datagram(Thread& thread, SocketMessage& message, Piece piece);
  Outcome admit_datagram(const std::shared_ptr<UnixSocket>& receiver, bool is_to_peer);
  Outcome receive_stream(Thread& thread, SocketMessage& message);
  Outcome receive_datagram(Thread& thread, SocketMessage& message);
  void describe(Piece& piece, SocketMessage& message);
  void enqueue(Piece piece);
  void pop_piece();
  bool is_full_for(const UnixSocket& sender) const;
  bool has_free_buffer() const;

  UnixSockets& all_;
  Bytes path_;
  std::string key_;  // Empty unless this socket is the one that its name leads to.
  bool has_peer_ = false;
  std::weak_ptr<UnixSocket> peer_;
  Bytes peer_path_;
  Identity peer_identity_;  // A listener has its own here.

  bool is_listening_ = false;
  std::size_t backlog_ = 0;
  std::deque<std::shared_ptr<UnixSocket>> unaccepted_;
  bool is_unaccepted_ = false;
  std::vector<std::weak_ptr<UnixSocket>>
      visitors_;  // Sockets of other machines that have found it.

  std::deque<Piece> queue_;
  std::size_t charged_ = 0;
};

}  // namespace keelson::packaged
