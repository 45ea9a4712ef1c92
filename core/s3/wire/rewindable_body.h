// The body of a request, kept in memory while it is read, so that the request can be carried out a
// second time.
#pragma once

#include <utility>

#include "core/http/http.h"

namespace keelson::api::s3 {

class RewindableBody : public BodySource {
 public:
  // `source` outlives this object.
  explicit RewindableBody(BodySource& source) : source_(source) {}

  // The next piece will be everything that was read so far.
  void rewind() { is_rewound_ = !kept_.empty(); }

  std::optional<std::uint64_t> size() const override { return source_.size(); }
  Result<Bytes> next(Deadline deadline) override {
    const bool is_again = std::exchange(is_rewound_, false);
    Result<Bytes> piece = is_again ? Result<Bytes>(kept_) : source_.next(deadline);
    if (!is_again && piece && !piece->empty()) kept_ += *piece;
    return piece;
  }

 private:
  BodySource& source_;
  Bytes kept_;
  bool is_rewound_ = false;
};

}  // namespace keelson::api::s3
