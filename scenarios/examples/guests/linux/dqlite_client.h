// A client of dqlite for fibers, by its wire protocol: little-endian words of 8 octets.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/runtime/env.h"

namespace keelson::linux_guests {

class DqliteClient {
 public:
  // Connects and says who it is. Errors: those of the network.
  static Result<std::unique_ptr<DqliteClient>> connect(Env& env, const Address& address,
                                                       Deadline deadline);

  enum class End {
    done,
    refused,  // Nothing was changed, the server says.
    unknown,  // There was no answer, or none that says so: nothing more can be asked here.
  };

  // Makes a server that runs already a voter of the cluster. Of the leader.
  End add(std::uint64_t id, const std::string& address, Deadline deadline);
  End open(const std::string& database, Deadline deadline);
  End execute(const std::string& sql, Deadline deadline);
  // Of a query with one row of one whole number.
  std::optional<std::int64_t> number_of(const std::string& sql, Deadline deadline);

  // What the server said last when it refused.
  const std::string& refusal() const { return refusal_; }

 private:
  explicit DqliteClient(std::unique_ptr<Connection> connection)
      : connection_(std::move(connection)) {}

  // The body of the answer is in answer_.
  End ask(std::uint8_t type, const Bytes& body, std::uint8_t wanted, Deadline deadline);
  Result<void> read(std::size_t size, Bytes& into, Deadline deadline);

  const std::unique_ptr<Connection> connection_;
  std::uint64_t database_ = 0;
  Bytes answer_;
  std::string refusal_;
};

}  // namespace keelson::linux_guests
