// Bodies that are too large for one message between nodes.
//
// ForwardedBodies passes on the body of a request: the node that has the client sends it piece by
// piece, as the one that stores it asks for more:
//
//   question = {"body":ID} and behind it one octet: "?" (is there anybody who wants one?), "+" with
//              a piece (an empty one is the end), or "-" (the client has broken off)
//   answer   = "more", when another piece is wanted, or "over"
//
// RestOfObject reads the body of an answer: the node that has the client asks the leader for one
// range after another.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "admin/cluster/peer_questions.h"
#include "core/http/http.h"
#include "core/runtime/sync.h"

namespace keelson::admin {

// A body travels in one message up to this size.
constexpr std::size_t kForwardedBytesMax = 1 << 20;

// Reads pieces until there are `limit` octets, or the body ends. May return a piece more.
Result<Bytes> read_some(api::BodySource& source, std::size_t limit, Deadline deadline);

class ForwardedBodies {
 public:
  // The references outlive this object.
  ForwardedBodies(const Clock& clock, Scheduler& scheduler, PeerQuestions& peers);

  // The body of the request with that id, where it is wanted.
  class Body : public api::BodySource {
   public:
    Body(ForwardedBodies& owner, std::string id) : owner_(owner), id_(std::move(id)) {
      owner_.bodies_[id_] = this;
    }
    ~Body() override {
      owner_.bodies_.erase(id_);
      owner_.changed_.notify_all();
    }
    Result<Bytes> next(Deadline deadline) override;

   private:
    friend class ForwardedBodies;
    ForwardedBodies& owner_;
    const std::string id_;
    std::optional<Bytes> piece_;  // Sent, and not taken yet.
    bool is_wanted_ = false;
    bool has_ended_ = false;
    bool is_broken_ = false;
  };

  // How far a body has been sent.
  struct Progress {
    bool has_begun = false;  // Some of it was read from its source.
    bool has_ended = false;  // All of it was sent.
  };
  // Sends the body until the other node wants no more of it; whoever is told what came of the
  // request may end the fiber before.
  void send(NodeId to, const std::string& id, api::BodySource& source, const Caller& caller,
            Progress& progress);

 private:
  PeerQuestions::Message take(const std::string& id, Bytes octets, Deadline deadline);
  Body* find(const std::string& id) const;

  const Clock& clock_;
  PeerQuestions& peers_;
  std::map<std::string, Body*> bodies_;  // Each removes itself.
  WaitQueue changed_;
};

// The beginning of a body, which was read already, and then the rest of it.
class BegunBody : public api::BodySource {
 public:
  BegunBody(Bytes begun, api::BodySource& rest) : begun_(std::move(begun)), rest_(rest) {}

  std::optional<std::uint64_t> size() const override { return rest_.size(); }
  Result<Bytes> next(Deadline deadline) override {
    return begun_.empty() ? rest_.next(deadline) : std::exchange(begun_, {});
  }

 private:
  Bytes begun_;
  api::BodySource& rest_;
};

// An object that the leader holds. Each piece after the first is a request of its own, for a range
// of the same version, so that another leader can go on.
class RestOfObject : public api::BodySource {
 public:
  using Ask = std::function<api::HttpResponse(const api::HttpRequest& request, Deadline deadline)>;

  // `asked` was answered with these headers and the first piece, `begun`, of `size` octets.
  RestOfObject(Ask ask, const api::HttpRequest& asked, const api::HttpHeaders& headers, Bytes begun,
               std::uint64_t size);

  std::optional<std::uint64_t> size() const override { return size_; }
  Result<Bytes> next(Deadline deadline) override;

 private:
  const Ask ask_;
  const std::uint64_t size_;
  api::HttpRequest request_;
  std::string etag_;
  Bytes begun_;
  std::uint64_t at_ = 0;  // In the object, as `end_` is.
  std::uint64_t end_ = 0;
};

}  // namespace keelson::admin
