// Tested by tests/scenarios/programs/test_calibration.py.
#include "scenarios/protocols/base/padded_values.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

#include "core/base/bytes.h"

namespace keelson::programs {

std::string padded_to(std::size_t bytes, const std::string& number) {
  std::string value = number;
  while (value.size() < bytes) {
    for (auto bits = hash64(number, value.size()) | 1; bits > 0; bits /= 26) {
      value += static_cast<char>('a' + bits % 26);
    }
  }
  value.resize(std::max(bytes, number.size()));
  return value;
}

class PaddedValues::PaddedStore : public TypedStore {
 public:
  PaddedStore(PaddedValues& values, std::unique_ptr<Store> store)
      : values_(values), store_(std::move(store)) {}

  Trouble attempt(checker::Operation& operation, Deadline deadline) override {
    if (operation.value) {
      values_.choose_size(*operation.value);
      operation.value = values_.on_wire(*operation.value);
    }
    Trouble trouble = store_->attempt(operation, deadline);
    if (operation.value) operation.value = values_.in_history(*operation.value);
    return trouble;
  }

  Trouble attempt_at_replicas(const checker::Operation& read, Deadline deadline) override {
    checker::Operation whole = read;
    if (read.value) whole.value = values_.on_wire(*read.value);
    return store_->attempt_at_replicas(whole, deadline);
  }

  std::string last_server() const override { return store_->last_server(); }

 private:
  PaddedValues& values_;
  const std::unique_ptr<Store> store_;
};

std::unique_ptr<Store> PaddedValues::around(std::unique_ptr<Store> store) {
  if (requests_.value_bytes == 0) return store;
  return std::make_unique<PaddedStore>(*this, std::move(store));
}

// Half of the values stay small. Some of the others are within a byte of a power of two.
void PaddedValues::choose_size(const std::string& number) {
  const std::size_t most = requests_.value_bytes;
  const std::uint64_t bits = hash64(number, most);
  std::size_t size = 1 + (bits >> 8) % most;
  if (bits % 8 == 0) size = std::min(most, std::bit_floor(size) + (bits >> 3) % 3 - 1);
  if (requests_.pads_all_values) {
    sizes_[number] = most;
  } else if (!is_stopped_ && bits % 2 == 0) {
    sizes_[number] = size;
  }
}

std::string PaddedValues::on_wire(const std::string& number) const {
  return sizes_.contains(number) ? padded_to(sizes_.at(number), number) : number;
}

std::string PaddedValues::in_history(const std::string& value) const {
  std::string number = value.substr(0, value.find_first_not_of("0123456789"));
  if (number.empty()) return fmt::format("a damaged value of {} bytes", value.size());
  const std::string written = on_wire(number);
  if (value == written) return number;
  if (value.size() != written.size()) {
    return fmt::format("the value {} with {} bytes instead of {}", number, value.size(),
                       written.size());
  }
  return fmt::format("the value {} with damage at byte {} of {}", number,
                     std::ranges::mismatch(value, written).in1 - value.begin(), value.size());
}

}  // namespace keelson::programs
