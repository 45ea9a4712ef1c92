// PaddedValues: makes the values of a client larger on the wire. The history keeps only the number
// of each write, so its messages stay short.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "scenarios/protocols/base/store.h"

namespace keelson::programs {

// Returns `number`, followed by letters that depend on it and on their position.
std::string padded_to(std::size_t bytes, const std::string& number);

class PaddedValues {
 public:
  // `requests` outlives this object, and this object outlives the stores that it returns.
  explicit PaddedValues(const StoreRequests& requests) : requests_(requests) {}

  std::unique_ptr<Store> around(std::unique_ptr<Store> store);
  // A server may refuse large values, so the writes that must succeed are small.
  void stop() { is_stopped_ = true; }

 private:
  class PaddedStore;

  void choose_size(const std::string& number);
  std::string on_wire(const std::string& number) const;
  // Returns the number if the value is intact, and else words that no write has written.
  std::string in_history(const std::string& value) const;

  const StoreRequests& requests_;
  std::map<std::string, std::size_t> sizes_;  // By the number of a padded value.
  bool is_stopped_ = false;
};

}  // namespace keelson::programs
