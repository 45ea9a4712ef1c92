// Tested by tests/core/http/request_memory_test.cc and the scenario crowds.
#include "core/http/spool.h"

#include <utility>

namespace keelson::api {

Result<void> Spool::open() {
  constexpr const char* kPath = "spool/blocks";
  const FairLock::Hold one_at_a_time(opening_);
  if (file_ != nullptr) return {};
  TRY(disk_.create_directory("spool", Deadline::never()));
  TRY(auto file, disk_.open(kPath, OpenMode::create, Deadline::never()));
  TRY(disk_.remove(kPath, Deadline::never()));
  file_ = std::move(file);
  return {};
}

Spool::Block::Block(Spool& spool)
    : spool_(spool),
      number_(spool.free_blocks_.empty() ? spool.blocks_++ : *spool.free_blocks_.begin()) {
  spool_.free_blocks_.erase(number_);
}

Spool::Block::~Block() {
  spool_.free_blocks_.insert(number_);
  if (spool_.free_blocks_.size() < spool_.blocks_) return;
  spool_.free_blocks_.clear();
  spool_.blocks_ = 0;
  spool_.file_.reset();
}

Result<void> Spool::Block::write(BytesView bytes) {
  CHECK(bytes.size() <= kBlockBytes);
  const auto free = spool_.disk_.free_bytes();
  if (free && *free < spool_.free_bytes_min_ + kBlockBytes) {
    return Error{ErrorCode::no_space, "the disk is nearly full"};
  }
  TRY(spool_.open());
  size_ = bytes.size();
  checksum_ = hash64(bytes);
  return spool_.file_->pwrite(bytes, number_ * kBlockBytes, Deadline::never());
}

Result<Bytes> Spool::Block::read() const {
  Bytes bytes(size_, '\0');
  TRY(spool_.file_->pread(bytes, number_ * kBlockBytes, Deadline::never()));
  if (hash64(bytes) == checksum_) return bytes;
  return Error{ErrorCode::corrupt, "a block of the spool fails its checksum"};
}

}  // namespace keelson::api
