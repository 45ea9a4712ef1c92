// ByteQueue: bytes that are appended at one end and consumed at the other.
#pragma once

#include "core/base/bytes.h"
#include "core/base/check.h"

namespace keelson::packaged {

class ByteQueue {
 public:
  BytesView view() const { return BytesView(bytes_).substr(begin_); }
  std::size_t size() const { return bytes_.size() - begin_; }
  bool empty() const { return size() == 0; }

  void append(BytesView bytes) { bytes_ += bytes; }
  void consume(std::size_t count) {
    KEELSON_CHECK(count <= size());
    begin_ += count;
    if (begin_ < size()) return;  // Moving the rest only now keeps the cost linear.
    bytes_.erase(0, begin_);
    begin_ = 0;
  }

 private:
  Bytes bytes_;
  std::size_t begin_ = 0;
};

}  // namespace keelson::packaged
