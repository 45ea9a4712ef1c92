// LocalSocket: a Unix socket between processes of one machine. Descriptors go over it, too.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "sim/posix/description.h"

namespace keelson::packaged {

class LocalSocket : public posix::Description {
 public:
  using Descriptions = std::vector<std::shared_ptr<posix::Description>>;

  using Description::Description;
  // Tells the other end.
  ~LocalSocket() override;

  // Two that are connected.
  static std::pair<std::shared_ptr<LocalSocket>, std::shared_ptr<LocalSocket>> make_pair(
      posix::Kernel& kernel);

  // --- who listens, and who connects ---

  void listen() { is_listening_ = true; }
  bool is_listening() const { return is_listening_; }
  // -EAGAIN: nobody has come.
  posix::Outcome accept(std::shared_ptr<LocalSocket>& accepted);
  posix::Outcome connect(LocalSocket& listener);

  // --- streams ---

  posix::Outcome read(std::span<char> into) override;
  posix::Outcome peek(std::span<char> into) override;
  posix::Outcome write(BytesView octets) override;
  // These go with the next octets that are written.
  void send_along(Descriptions sent) { to_send_ = std::move(sent); }
  // Those that came with the octets of the last read().
  Descriptions take_received() { return std::exchange(received_, {}); }
  void shut_down_writing();

  std::uint32_t ready() const override;
  void fill(struct stat& about) const override;

  std::string path;  // To which it is bound; empty: none.

 private:
  struct Part {
    Bytes octets;
    Descriptions descriptions;
  };

  std::weak_ptr<LocalSocket> other_;
  bool is_connected_ = false;
  bool is_listening_ = false;
  bool has_ended_ = false;                            // The other end writes no more.
  bool is_shut_ = false;                              // Nor does this one.
  std::deque<std::shared_ptr<LocalSocket>> waiting_;  // To be accepted.
  std::deque<Part> arrived_;
  std::size_t arrived_bytes_ = 0;
  Descriptions to_send_, received_;
};

}  // namespace keelson::packaged
