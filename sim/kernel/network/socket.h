// Socket: what sockets of all families have in common.
#pragma once

#include <sys/socket.h>

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "sim/kernel/core/description.h"
#include "sim/kernel/core/io_buffer.h"
#include "sim/kernel/network/socket_options.h"
#include "sim/true_time.h"

namespace keelson::packaged {

class NetworkStack;

struct ControlMessage {
  int level;
  int type;
  Bytes data;
};

// The descriptions that SCM_RIGHTS passes.
using PassedDescriptions = std::vector<std::shared_ptr<Description>>;

// One message that is sent or received.
struct SocketMessage {
  SocketMessage(IoBuffer& its_data, int its_flags) : data(its_data), flags(its_flags) {}

  bool has(int flag) const { return (flags & flag) != 0; }

  IoBuffer& data;
  const int flags;  // With MSG_DONTWAIT if the socket does not block.
  Bytes name;       // Where it goes, or comes from. May be empty.
  std::vector<ControlMessage> controls;
  PassedDescriptions passed;  // Only when receiving.
  int result_flags = 0;       // The same.
};

// The waiting of one system call, which SO_RCVTIMEO or SO_SNDTIMEO limits as a whole.
class SocketWait {
 public:
  // With a `source`, only a change of that socket can end the wait.
  SocketWait(Thread& thread, bool blocks, Duration timeout, Description* source = nullptr);
  // Repeats the attempt until it returns something other than -EAGAIN, or the time is over.
  Outcome operator()(const std::function<Outcome()>& attempt) const;

 private:
  Thread& thread_;
  Description* const source_;
  const bool blocks_;
  const Deadline deadline_;
};

struct SocketKind {
  int family;
  int type;
  int protocol;
};

// Names are the bytes of a sockaddr. The methods do the work of the system calls of their names.
class Socket : public Description {
 public:
  static constexpr std::size_t kBacklogLimit = 4096;  // net.core.somaxconn

  Socket(Kernel& kernel, SocketKind its_kind, uid_t its_owner);

  virtual Outcome bind(Thread& thread, BytesView name) = 0;
  virtual Outcome connect(Thread& thread, BytesView name) = 0;
  // These return -EOPNOTSUPP by default. accept() makes one attempt.
  virtual Outcome listen(Thread& thread, std::size_t backlog);
  virtual Outcome accept(std::shared_ptr<Socket>& accepted);
  virtual Outcome shutdown(bool reading, bool writing);
  virtual Outcome send(Thread& thread, SocketMessage& message) = 0;
  virtual Outcome receive(Thread& thread, SocketMessage& message) = 0;
  virtual Outcome set_option(Thread& thread, int level, int name, BytesView value);
  virtual Outcome get_option(int level, int name, Bytes& value);

  virtual Bytes local_name() const = 0;
  // The name of the last peer, also after the connection has ended.
  virtual Bytes peer_name() const = 0;
  virtual bool has_peer() const = 0;
  virtual bool is_listening() const { return false; }
  // The answers to FIONREAD and SIOCOUTQ.
  virtual std::size_t unread_size() const = 0;
  virtual std::size_t unsent_size() const { return 0; }

  Outcome read(Thread& thread, std::span<char> into) final;
  Outcome write(Thread& thread, BytesView bytes) final;
  Outcome read_into(Thread& thread, IoBuffer& buffer, bool waits) final;
  Outcome write_from(Thread& thread, IoBuffer& buffer, bool waits) final;
  Outcome ioctl(Thread& thread, std::uint64_t request, std::uint64_t argument) override;
  void fill(struct stat& about) const final;
  std::string name() const final;

  const SocketKind kind;
  const std::uint64_t inode;
  const uid_t owner;
  SocketOptions options;
  bool is_outgoing = false;  // The program has called connect() on it.
  std::optional<sim::TrueTime> first_input_at;
  bool has_answered = false;  // A greeting or a handshake does not count.
  bool gets_news = false;     // Its latest input has come unasked.
  sim::TrueTime sent_at = {};
  bool is_one_way = false;  // The program goes on sending, although nothing ever comes back.

 protected:
  static constexpr std::uint32_t kReadEvents = 0x41;    // EPOLLIN | EPOLLRDNORM
  static constexpr std::uint32_t kWriteEvents = 0x104;  // EPOLLOUT | EPOLLWRNORM
  static constexpr std::uint32_t kAllEvents = ~std::uint32_t{0};

  // What a message of this size counts in a socket's buffer, with Linux's overhead.
  static std::size_t charge_for(std::size_t size);
  // Copies as much of a datagram as fits, and returns what recvmsg() does.
  static Outcome copy_datagram(BytesView datagram, SocketMessage& message);

  // Whether this family has options of that level, beside SOL_SOCKET.
  virtual bool has_level(int level) const;
  SocketWait wait_to_send(Thread& thread, const SocketMessage& message) const;
  SocketWait wait_to_receive(Thread& thread, const SocketMessage& message) const;
  // Returns the pending error, negative, and forgets it. 0: there is none.
  Outcome take_error();
  // Returns the events that follow from the pending error and from shutdown().
  std::uint32_t closing_events() const;
  // Adds the control message that SO_TIMESTAMP or SO_TIMESTAMPNS asks for.
  void add_timestamp(Duration arrived, SocketMessage& message) const;

  int error_ = 0;
  bool is_read_shut_ = false;
  bool is_write_shut_ = false;
};

}  // namespace keelson::packaged
