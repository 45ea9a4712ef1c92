// Tested by tests/net/host_names_test.cc and tests/real/server/silent_dns_test.py.
#include "net/host_names.h"

#include <netdb.h>
#include <netinet/in.h>

#include <algorithm>
#include <cstring>
#include <mutex>
#include <thread>
#include <utility>

#include "core/base/check.h"
#include "core/runtime/sync.h"
#include "net/signals_held.h"

namespace keelson {

namespace {

// How long a lookup may hold up the callers of a host that has addresses from an earlier one.
constexpr Duration kPatienceWithKnownHost = std::chrono::milliseconds(250);

}  // namespace

HostNames::Found HostNames::ask_resolver(const std::string& host) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  Found found;
  if (const int failed = getaddrinfo(host.c_str(), nullptr, &hints, &first); failed != 0) {
    found.failure = gai_strerror(failed);
    found.is_answer = failed == EAI_NONAME || failed == EAI_NODATA;
    return found;
  }
  for (const addrinfo* each = first; each != nullptr; each = each->ai_next) {
    SocketAddress address;
    std::memcpy(&address.storage, each->ai_addr, each->ai_addrlen);
    address.size = each->ai_addrlen;
    found.addresses.push_back(address);
  }
  freeaddrinfo(first);
  return found;
}

struct HostNames::Lookup {
  Lookup(Scheduler& scheduler, Deadline late) : is_late_at(late), is_over(scheduler) {}

  const Deadline is_late_at;
  Found found;
  Event is_over;
};

// What a thread knows of the loop, which may be gone before the resolver answers.
struct HostNames::WayBack {
  std::mutex mutex;
  Reactor* reactor;  // Guarded by mutex; null when the loop's side is gone.
  HostNames* names;  // Of the loop alone.
};

HostNames::HostNames(Reactor& reactor, Scheduler& scheduler)
    : clock_(reactor.clock()), scheduler_(scheduler), way_back_(std::make_shared<WayBack>()) {
  way_back_->reactor = &reactor;
  way_back_->names = this;
}

HostNames::~HostNames() {
  const std::lock_guard lock(way_back_->mutex);
  way_back_->reactor = nullptr;
  way_back_->names = nullptr;
}

Result<std::vector<SocketAddress>> HostNames::find(const std::string& host, std::uint16_t port,
                                                   Deadline deadline) {
  if (!under_way_.contains(host)) begin(host);
  const std::shared_ptr<Lookup> lookup = under_way_.at(host);
  const bool is_over = lookup->is_over.wait(
      last_answers_.contains(host) ? std::min(deadline, lookup->is_late_at) : deadline);
  const auto last = last_answers_.find(host);
  if (last == last_answers_.end()) {
    if (!is_over) {
      return Error{ErrorCode::timed_out, "no name server has answered for \"" + host + "\""};
    }
    return Error{ErrorCode::invalid_argument,
                 "cannot find host \"" + host + "\": " + lookup->found.failure};
  }
  std::vector<SocketAddress> addresses = last->second.addresses;
  for (SocketAddress& address : addresses) address.set_port(port);
  return addresses;
}

void HostNames::begin(const std::string& host) {
  const Deadline late = Deadline::in(clock_, kPatienceWithKnownHost);
  under_way_.emplace(host, std::make_shared<Lookup>(scheduler_, late));
  const SignalsHeld held;
  std::thread([way_back = way_back_, host] {
    Found found = ask_resolver(host);
    const std::lock_guard lock(way_back->mutex);
    if (way_back->reactor == nullptr) return;
    way_back->reactor->post([way_back, host, found = std::move(found)] {
      if (way_back->names != nullptr) way_back->names->finish(host, found);
    });
  }).detach();
}

// An answer counts even if it comes late, so a slow name server still tells of a host's move.
void HostNames::finish(const std::string& host, const Found& found) {
  if (!found.addresses.empty()) {
    last_answers_[host] = found;
  } else if (found.is_answer) {
    last_answers_.erase(host);  // The name is gone, and another machine may get its address.
  }
  const auto lookup = under_way_.extract(host).mapped();
  lookup->found = found;
  lookup->is_over.set();
}

// What ends in a number is an address, or a mistake in one.
bool is_host_name(const std::string& text) {
  const bool is_plain = std::all_of(text.begin(), text.end(), [](char letter) {
    return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
           (letter >= '0' && letter <= '9') || letter == '-' || letter == '.' || letter == '_';
  });
  const std::string last = text.substr(text.rfind('.') + 1);
  const bool has_gap = text.contains("..") || text.starts_with('.');
  const bool ends_in_number =
      !last.empty() && last.find_first_not_of("0123456789") == std::string::npos;
  return is_plain && !text.empty() && !text.starts_with('-') && !has_gap && !ends_in_number;
}

}  // namespace keelson
