// Datagrams: UDP between the machines of a simulated world. A datagram takes the same link as the
// streams do, so cuts, clogs and delays act on it. Unlike a stream it is never sent again and keeps
// no order, and a link that loses datagrams duplicates as many.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "sim/event_queue.h"

namespace keelson::sim {

class SimNetwork;
struct Host;

struct Datagram {
  std::string from;  // The names of the machines.
  std::string to;
  std::uint16_t from_port = 0;
  std::uint16_t to_port = 0;
  std::uint32_t group = 0;  // The IPv4 address of a broadcast or multicast, or 0.
  Bytes payload;
};

// Its methods are called outside any fiber, also while the machine is paused.
class DatagramReceiver {
 public:
  virtual ~DatagramReceiver() = default;
  // Returns false if nothing is bound to the port.
  virtual bool on_datagram(const Datagram& datagram) = 0;
  // This machine sent the datagram, and the other one has answered that the port is closed.
  virtual void on_refused(const Datagram& datagram) = 0;
};

class Datagrams : public EventTarget {
 public:
  explicit Datagrams(SimNetwork& network) : network_(network) {}

  // The receiver stays the caller's, and is detached before it is destroyed.
  void attach(const std::string& machine, DatagramReceiver& receiver);
  void detach(const std::string& machine, DatagramReceiver& receiver);
  void send(Datagram datagram);

  void on_event(std::uint64_t number) override;

 private:
  struct Packet {
    Datagram datagram;
    bool is_refusal = false;  // It travels back, from `to` to `from`.
  };

  void launch(const Host& from, const Host& to, Packet packet);
  void deliver(const Host& from, const Host& to, Packet packet);

  SimNetwork& network_;
  std::map<std::string, std::vector<DatagramReceiver*>> receivers_;
  std::map<std::uint64_t, Packet> under_way_;
  std::uint64_t next_number_ = 0;
  std::size_t bytes_under_way_ = 0;
};

}  // namespace keelson::sim
