// A leader election with a bug. Each node answers two HTTP requests:
//
//   PUT /term/N   The sender wants to lead in term N. 200 if the node knows no later term.
//   GET /leader   A load balancer's probe. 200 if the node is the leader, and otherwise 503.
#pragma once

#include <keelson/env.h>

#include <algorithm>
#include <cstdio>
#include <string>
#include <vector>

using namespace keelson;
using namespace std::chrono_literals;

struct Reply {
  int status = 0;  // 0 if no reply came.
  unsigned term = 0;
};

// Returns an empty text if the message is incomplete.
inline std::string receive(Connection& connection, Deadline deadline) {
  std::string text;
  for (char part[256]; !text.ends_with("\r\n\r\n");) {
    const auto size = connection.read(part, deadline);
    if (!size || *size == 0) return "";
    text.append(part, *size);
  }
  return text;
}

inline Reply ask(Env& env, const Address& node, const std::string& request, Duration timeout) {
  const Deadline deadline = Deadline::in(env.clock, timeout);
  const auto connection = env.network.connect(node, deadline);
  Reply reply;
  if (!connection || !(*connection)->write(request + " HTTP/1.0\r\n\r\n", deadline)) return reply;
  const std::string text = receive(**connection, deadline);
  std::sscanf(text.c_str(), "HTTP/1.0 %d term %u", &reply.status, &reply.term);
  return reply;
}

class Election {
 public:
  Election(Env& env, std::vector<Address> nodes, unsigned self)
      : env_(env), nodes_(std::move(nodes)), self_(self) {}

  void run() {
    *env_.disk.sync_directory("", Deadline::never());
    const auto listener = *env_.network.listen(nodes_[self_]);
    TaskGroup fibers(env_.scheduler);
    fibers.spawn("campaign", [this] { campaign(); });
    while (auto accepted = listener->accept(Deadline::never())) {
      fibers.spawn("request", [this, connection = *std::move(accepted)] { serve(*connection); });
    }
  }

 private:
  Reply probe() {
    const unsigned term = term_;
    const bool is_leader = leads();
    return {is_leader ? 200 : 503, term};
  }

  bool leads() const { return won_ != 0 && won_ == term_; }

  void campaign() {
    for (;; env_.scheduler.sleep_for(50ms)) {
      if (leads()) {
        majority_accepts(won_);  // This is the heartbeat.
      } else if (env_.clock.now() - heard_ > 300ms + self_ * 200ms) {
        // No two nodes use the same term.
        const unsigned term = (term_ / nodes_.size() + 1) * nodes_.size() + self_;
        if (majority_accepts(term)) won_ = term;
      }
    }
  }

  bool majority_accepts(unsigned term) {
    const auto accepts = [&](const Address& node) {
      return ask(env_, node, "PUT /term/" + std::to_string(term), 100ms).status == 200;
    };
    return 2 * std::ranges::count_if(nodes_, accepts) > std::ssize(nodes_);
  }

  Reply accept(unsigned term) {
    if (term == 0 || term < term_) return {409, term_};
    term_ = term;
    heard_ = env_.clock.now();
    *file_->pwrite("+", term - 1, Deadline::never());
    *file_->sync(Deadline::never());
    return {200, term};
  }

  void serve(Connection& connection) {
    const Deadline deadline = Deadline::in(env_.clock, 1s);
    const std::string request = receive(connection, deadline);
    Reply reply{404, term_};
    if (request.starts_with("GET /leader ")) reply = probe();
    if (unsigned term; std::sscanf(request.c_str(), "PUT /term/%u", &term) == 1)
      reply = accept(term);
    const std::string line = std::to_string(reply.status) + " term " + std::to_string(reply.term);
    (void)connection.write("HTTP/1.0 " + line + "\r\n\r\n", deadline);
  }

  Env& env_;
  const std::vector<Address> nodes_;
  const unsigned self_;
  const std::unique_ptr<File> file_ = *env_.disk.open("term", OpenMode::create, Deadline::never());
  unsigned term_ = *file_->size();  // The latest accepted term. It is stored as the file's size.
  unsigned won_ = 0;                // The latest term that this node has won.
  Instant heard_ = env_.clock.now();
};
