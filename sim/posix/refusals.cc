// Tested by tests/sim/posix/program_test.cc.
#include "sim/posix/refusals.h"

#include <dlfcn.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "core/base/check.h"
#include "sim/posix/calls.h"

namespace keelson::posix {

namespace {

constexpr std::size_t kNamesMax = 1024;

// A function is all that a program sees, so which name it stands for is kept beside it.
std::vector<std::string>& names() {
  static std::vector<std::string> all;
  return all;
}

std::string who_is_at(void* address) {
  Dl_info about;
  if (dladdr(address, &about) == 0 || about.dli_sname == nullptr)
    return "a function without a name";
  return about.dli_sname;
}

template <std::size_t number>
void refuse() {
  void* const caller = __builtin_return_address(0);
  guarded([caller] {
    Call call;
    call.process().end(127, fmt::format("{}() is not supported; {} called it", names()[number],
                                        who_is_at(caller)));
  });
}

template <std::size_t... numbers>
constexpr auto make_refusals(std::index_sequence<numbers...>) {
  return std::array<void (*)(), sizeof...(numbers)>{&refuse<numbers>...};
}

constexpr auto kRefusals = make_refusals(std::make_index_sequence<kNamesMax>());

}  // namespace

void* refusal_of(std::string_view name) {
  std::vector<std::string>& all = names();
  const auto known = std::find(all.begin(), all.end(), name);
  const auto number = static_cast<std::size_t>(known - all.begin());
  if (known == all.end()) {
    CHECK(all.size() < kNamesMax);
    all.emplace_back(name);
  }
  return reinterpret_cast<void*>(kRefusals[number]);
}

}  // namespace keelson::posix
