// Names and messages of sockets in a program's memory.
#pragma once

#include <cstdint>
#include <memory>

#include "core/base/bytes.h"
#include "sim/kernel/core/calls.h"

namespace keelson::packaged {

class Socket;

// Returns the socket, or null and -EBADF or -ENOTSOCK in `error`.
std::shared_ptr<Socket> find_socket_of(Thread& thread, int descriptor, Outcome& error);

// Makes a handler of a function that is given the socket of the call's first argument.
template <Outcome (*kBody)(Thread&, Socket&, const Arguments&)>
Outcome with_socket(Thread& thread, const Arguments& call) {
  Outcome error = 0;
  const auto socket = find_socket_of(thread, call.as_int(0), error);
  return socket ? kBody(thread, *socket, call) : error;
}

Outcome read_socket_name(Thread& thread, std::uint64_t address, int size, Bytes& name);
// Writes as much of the name as the size at `size_address` allows, and then its true size there.
Outcome write_socket_name(Thread& thread, BytesView name, std::uint64_t address,
                          std::uint64_t size_address);

// sendto(), recvmsg() and their like.
Calls message_calls();

}  // namespace keelson::packaged
