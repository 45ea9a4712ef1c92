// Tested by tests/net/recorder/recorder_test.cc.
#include "net/recorder/taped_network.h"

#include <utility>

namespace keelson::recorder {

namespace {

class TapedConnection final : public Connection {
 public:
  TapedConnection(Tape& tape, std::unique_ptr<Connection> real, Address peer)
      : tape_(tape), real_(std::move(real)), peer_(std::move(peer)), number_(tape.next_object()) {}
  ~TapedConnection() override {
    tape_.note(call(CallKind::close_connection));
    tape_.watch_for_break(number_, nullptr);
  }

  Result<std::size_t> read(std::span<char> into, Deadline deadline) override {
    Call read = call(CallKind::read);
    read.amount = into.size();
    read.deadline = deadline;
    return tape_.ask<std::size_t>(
        read, [&] { return real_->read(into, deadline); },
        [&](std::size_t& count) {
          tape_.keep_at_most(count, into.size());
          tape_.keep_octets(into.first(count));
        });
  }

  Result<void> write(BytesView bytes, Deadline deadline) override {
    Call write = call(CallKind::write);
    write.octets = bytes;
    write.deadline = deadline;
    return tape_.ask(write, [&] { return real_->write(bytes, deadline); });
  }

  void shutdown_write() override {
    tape_.note(call(CallKind::shutdown_write));
    if (real_) real_->shutdown_write();
  }
  void reset() override {
    tape_.note(call(CallKind::reset));
    if (real_) real_->reset();
  }

  void set_on_break(std::function<void()> on_break) override {
    Call watch = call(CallKind::watch_for_break);
    watch.amount = on_break ? 1 : 0;
    tape_.note(watch);
    std::function<void()> tell;
    if (on_break) tell = [&tape = tape_, number = number_] { tape.broke(number); };
    tape_.watch_for_break(number_, std::move(on_break));
    if (real_) real_->set_on_break(std::move(tell));
  }

  Address peer() const override { return peer_; }

 private:
  Call call(CallKind kind) const { return {.kind = kind, .object = number_, .name = peer_}; }

  Tape& tape_;
  const std::unique_ptr<Connection> real_;
  const Address peer_;
  const std::uint64_t number_;
};

// What connect() and accept() have in common.
template <typename Real>
Result<std::unique_ptr<Connection>> ask_for_connection(Tape& tape, const Call& call,
                                                       const Real& real) {
  Address peer;
  TRY(auto connection, tape.ask<std::unique_ptr<Connection>>(call, real, [&](auto& connected) {
    if (connected) peer = connected->peer();
    tape.keep(peer);
  }));
  return std::unique_ptr<Connection>(
      new TapedConnection(tape, std::move(connection), std::move(peer)));
}

class TapedListener final : public Listener {
 public:
  TapedListener(Tape& tape, std::unique_ptr<Listener> real, Address address)
      : tape_(tape),
        real_(std::move(real)),
        address_(std::move(address)),
        number_(tape.next_object()) {}
  ~TapedListener() override {
    tape_.note({.kind = CallKind::stop_listening, .object = number_, .name = address_});
  }

  Result<std::unique_ptr<Connection>> accept(Deadline deadline) override {
    const Call accept{
        .kind = CallKind::accept, .object = number_, .deadline = deadline, .name = address_};
    return ask_for_connection(tape_, accept, [&] { return real_->accept(deadline); });
  }
  Address address() const override { return address_; }

 private:
  Tape& tape_;
  const std::unique_ptr<Listener> real_;
  const Address address_;
  const std::uint64_t number_;
};

}  // namespace

Result<std::unique_ptr<Listener>> TapedNetwork::listen(const Address& address) {
  // It suspends while the name of a host is looked up.
  const Call listen{.kind = CallKind::listen, .octets = address, .deadline = Deadline::never()};
  Address chosen;
  TRY(auto listener, tape_.ask<std::unique_ptr<Listener>>(
                         listen, [&] { return real_->listen(address); },
                         [&](auto& listening) {
                           if (listening) chosen = listening->address();
                           tape_.keep(chosen);
                         }));
  return std::unique_ptr<Listener>(
      new TapedListener(tape_, std::move(listener), std::move(chosen)));
}

Result<std::unique_ptr<Connection>> TapedNetwork::connect(const Address& address,
                                                          Deadline deadline) {
  const Call connect{.kind = CallKind::connect, .octets = address, .deadline = deadline};
  return ask_for_connection(tape_, connect, [&] { return real_->connect(address, deadline); });
}

}  // namespace keelson::recorder
