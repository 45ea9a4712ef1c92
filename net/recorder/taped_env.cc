// Tested by tests/net/recorder/recorder_test.cc.
#include "net/recorder/taped_env.h"

#include <utility>

#include "core/base/check.h"

namespace keelson::recorder {

namespace {

class TapedStream final : public Random {
 public:
  TapedStream(Tape& tape, std::unique_ptr<Random> real, std::string_view purpose)
      : tape_(tape), real_(std::move(real)), purpose_(purpose), number_(hash64(purpose)) {}

  std::uint64_t below(std::uint64_t bound) override {
    const auto drawn = tape_.ask<std::uint64_t>(
        {.kind = CallKind::draw, .object = number_, .amount = bound, .name = purpose_},
        [&]() -> Result<std::uint64_t> { return real_->below(bound); },
        [&](std::uint64_t& number) { tape_.keep_at_most(number, bound - 1); });
    return drawn ? *drawn : 0;  // Nobody goes on after the end of a recording.
  }

 private:
  Tape& tape_;
  const std::unique_ptr<Random> real_;
  const std::string purpose_;
  const std::uint64_t number_;
};

class TapedFile final : public File {
 public:
  TapedFile(Tape& tape, std::unique_ptr<File> real, std::string path)
      : tape_(tape), real_(std::move(real)), path_(std::move(path)), number_(tape.next_object()) {}
  ~TapedFile() override { tape_.note(call(CallKind::close_file, std::nullopt)); }

  Result<std::size_t> pread(std::span<char> into, std::uint64_t offset,
                            Deadline deadline) override {
    return tape_.ask<std::size_t>(
        call(CallKind::pread, deadline, offset, into.size()),
        [&] { return real_->pread(into, offset, deadline); },
        [&](std::size_t& count) {
          tape_.keep_at_most(count, into.size());
          tape_.keep_octets(into.first(count));
        });
  }

  Result<void> pwrite(BytesView bytes, std::uint64_t offset, Deadline deadline) override {
    Call pwrite = call(CallKind::pwrite, deadline, offset);
    pwrite.octets = bytes;
    return tape_.ask(pwrite, [&] { return real_->pwrite(bytes, offset, deadline); });
  }

  Result<void> sync(Deadline deadline) override {
    return tape_.ask(call(CallKind::sync, deadline), [&] { return real_->sync(deadline); });
  }

  Result<void> truncate(std::uint64_t size, Deadline deadline) override {
    return tape_.ask(call(CallKind::truncate, deadline, 0, size),
                     [&] { return real_->truncate(size, deadline); });
  }

  Result<std::uint64_t> size() override {
    return tape_.ask<std::uint64_t>(
        call(CallKind::size, std::nullopt), [&] { return real_->size(); },
        [&](std::uint64_t& octets) { tape_.keep(octets); });
  }

  Result<void> discard(std::uint64_t offset, std::uint64_t length, Deadline deadline) override {
    return tape_.ask(call(CallKind::discard, deadline, offset, length),
                     [&] { return real_->discard(offset, length, deadline); });
  }

 private:
  Call call(CallKind kind, std::optional<Deadline> deadline, std::uint64_t offset = 0,
            std::uint64_t amount = 0) const {
    return {.kind = kind,
            .object = number_,
            .offset = offset,
            .amount = amount,
            .deadline = deadline,
            .name = path_};
  }

  Tape& tape_;
  const std::unique_ptr<File> real_;
  const std::string path_;
  const std::uint64_t number_;
};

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

std::unique_ptr<Random> TapedRandom::stream(std::string_view purpose) {
  return std::make_unique<TapedStream>(tape_, real_ == nullptr ? nullptr : real_->stream(purpose),
                                       purpose);
}

Bytes TapedRandom::identifier() {
  auto drawn = tape_.ask<Bytes>(
      {.kind = CallKind::identifier}, [&]() -> Result<Bytes> { return real_->identifier(); },
      [&](Bytes& octets) { tape_.keep(octets); });
  return drawn && drawn->size() == 16 ? *std::move(drawn) : Bytes(16, '\0');
}

std::unique_ptr<Work> TapedWorkers::run(std::unique_ptr<Work> work) {
  const Call run{.kind = CallKind::work, .deadline = Deadline::never()};
  if (tape_.plays()) work->run();
  (void)tape_.ask(run, [&]() -> Result<void> {
    work = real_->run(std::move(work));
    return {};
  });
  return work;
}

void TapedLog::event(std::string_view component, std::string_view text) {
  tape_.note({.kind = CallKind::log, .octets = text, .name = component});
  real_.event(component, text);
}

void TapedProcess::fail_stop(std::string_view why) {
  tape_.note({.kind = CallKind::fail_stop, .octets = why});
  real_.fail_stop(why);
  CHECK(false);  // GCC does not see that a virtual function never returns.
}

TapedEnv::TapedEnv(Tape& tape, const Behind& behind)
    : network_(tape, behind.network),
      disk_(tape, behind.disk),
      random_(tape, behind.random),
      workers_(tape, behind.workers),
      log_(tape, behind.log),
      process_(tape, behind.process),
      stop_requested_(behind.scheduler),
      env_{.clock = behind.clock,
           .network = network_,
           .disk = disk_,
           .random = random_,
           .scheduler = behind.scheduler,
           .workers = workers_,
           .process = process_,
           .stop_requested = stop_requested_,
           .log = log_,
           .marks = behind.marks} {}

Result<std::unique_ptr<File>> TapedDisk::open(const std::string& path, OpenMode mode,
                                              Deadline deadline) {
  const Call open{.kind = CallKind::open,
                  .amount = mode == OpenMode::create ? 1u : 0u,
                  .octets = path,
                  .deadline = deadline};
  TRY(auto file, tape_.ask<std::unique_ptr<File>>(
                     open, [&] { return real_->open(path, mode, deadline); }, [](auto&) {}));
  return std::unique_ptr<File>(new TapedFile(tape_, std::move(file), path));
}

Result<void> TapedDisk::rename(const std::string& from, const std::string& to, Deadline deadline) {
  const std::string both = from + " -> " + to;
  return tape_.ask({.kind = CallKind::rename, .octets = both, .deadline = deadline},
                   [&] { return real_->rename(from, to, deadline); });
}

Result<void> TapedDisk::remove(const std::string& path, Deadline deadline) {
  return tape_.ask({.kind = CallKind::remove, .octets = path, .deadline = deadline},
                   [&] { return real_->remove(path, deadline); });
}

Result<void> TapedDisk::create_directory(const std::string& path, Deadline deadline) {
  return tape_.ask({.kind = CallKind::create_directory, .octets = path, .deadline = deadline},
                   [&] { return real_->create_directory(path, deadline); });
}

Result<std::vector<std::string>> TapedDisk::list(const std::string& path, Deadline deadline) {
  const Call list{.kind = CallKind::list, .octets = path, .deadline = deadline};
  return tape_.ask<std::vector<std::string>>(
      list, [&] { return real_->list(path, deadline); },
      [&](std::vector<std::string>& names) {
        std::uint64_t count = names.size();
        tape_.keep(count);
        for (std::uint64_t i = 0; i < count && !tape_.is_over(); ++i) {
          if (tape_.plays()) names.emplace_back();
          tape_.keep(names[i]);
        }
      });
}

Result<void> TapedDisk::sync_directory(const std::string& path, Deadline deadline) {
  return tape_.ask({.kind = CallKind::sync_directory, .octets = path, .deadline = deadline},
                   [&] { return real_->sync_directory(path, deadline); });
}

Result<std::uint64_t> TapedDisk::free_bytes() {
  return tape_.ask<std::uint64_t>(
      {.kind = CallKind::free_bytes}, [&] { return real_->free_bytes(); },
      [&](std::uint64_t& octets) { tape_.keep(octets); });
}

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
