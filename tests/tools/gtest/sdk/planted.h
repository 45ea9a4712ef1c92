// test_sdk.py adds this to the tutorial's job queue, to switch its bugs and to digest its bytes.
#pragma once

#include <cstdlib>
#include <print>
#include <string_view>

#include "core/base/bytes.h"
#include "sim/machine.h"
#include "sim/network/sim_network.h"
#include "sim/world.h"

inline bool has_bug(std::string_view name) {
  const char* const chosen = std::getenv("VARIANT");
  return chosen != nullptr && name == chosen;
}

// Prints a digest of all that the workers and the customers have written to the network.
class SentBytes : public keelson::sim::NetworkTap {
  using Machine = keelson::sim::Machine;

 public:
  explicit SentBytes(keelson::sim::World& world) : network_(world.network()) {
    if (has_bug("digest")) network_.set_watcher(this);
  }
  SentBytes(const SentBytes&) = delete;
  SentBytes& operator=(const SentBytes&) = delete;
  ~SentBytes() override {
    if (!has_bug("digest")) return;
    network_.set_watcher(nullptr);
    std::println("sent {} {}", count_, digest_);
  }

  void on_write(const Machine& from, const Machine& /*to*/, std::uint64_t /*connection*/,
                keelson::BytesView bytes) override {
    if (!from.name().starts_with("worker") && !from.name().starts_with("customer")) return;
    count_ += bytes.size();
    digest_ = keelson::hash64(bytes, digest_);
  }
  void on_read(const Machine& /*reader*/, const Machine& /*writer*/, std::uint64_t /*connection*/,
               keelson::BytesView /*bytes*/) override {}

 private:
  keelson::sim::SimNetwork& network_;
  std::uint64_t count_ = 0;
  std::uint64_t digest_ = 0;
};
