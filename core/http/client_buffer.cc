// Tested by tests/core/http/request_memory_test.cc and the scenario crowds.
#include "core/http/client_buffer.h"

#include <utility>

namespace keelson::api {

namespace {

// A client is slow if its bytes have waited this long.
constexpr Duration kSlowAfter = std::chrono::milliseconds(250);
constexpr std::size_t kTakenBytesMax = 2 * Spool::kBlockBytes;

}  // namespace

ClientBuffer::ClientBuffer(RequestMemory* memory) : memory_(memory) {
  if (memory_ != nullptr) share_.emplace(memory_->waiting_);
}

bool ClientBuffer::try_append(Bytes bytes) {
  if (bytes.empty()) return true;
  if (size_ == 0 && memory_ != nullptr) filled_at_ = memory_->clock_.now();
  size_ += bytes.size();
  piece_bytes_ += bytes.size();
  // Small pieces would each take a whole block of the spool.
  const bool joins = !pieces_.empty() && pieces_.back().size() < Spool::kBlockBytes &&
                     pieces_.back().size() + bytes.size() <= kTakenBytesMax;
  if (joins) {
    pieces_.back() += bytes;
  } else {
    pieces_.push_back(std::move(bytes));
  }
  if (memory_ == nullptr || piece_bytes_ <= RequestMemory::kSmallBytes) return true;
  const bool fits = share_->try_grow_to(piece_bytes_);
  if (fits && !should_make_way()) return true;
  return move_to_spool() || fits;
}

bool ClientBuffer::append(Bytes bytes) {
  return try_append(std::move(bytes)) || memory_->admit(*share_, piece_bytes_);
}

// Slow clients leave half of the pool to fast ones, whom the spool would slow down.
bool ClientBuffer::should_make_way() const {
  return memory_ != nullptr && piece_bytes_ > RequestMemory::kSmallBytes &&
         memory_->waiting_.bytes_used() >= memory_->bytes_max_ / 2 &&
         memory_->clock_.now() - filled_at_ >= kSlowAfter;
}

bool ClientBuffer::move_to_spool() {
  if (memory_->spool_ == nullptr) return false;
  while (true) {
    const BytesView bytes = front_in_memory(Spool::kBlockBytes);
    if (bytes.empty()) return true;
    if (!blocks_.emplace_back(*memory_->spool_).write(bytes)) {
      blocks_.pop_back();
      return false;
    }
    used_of_front_ += bytes.size();
    memory_->spooled_.add(bytes.size());
  }
}

// Frees the first piece if it is used up.
BytesView ClientBuffer::front_in_memory(std::size_t bytes_max) {
  if (!pieces_.empty() && used_of_front_ == pieces_.front().size()) {
    piece_bytes_ -= std::exchange(used_of_front_, 0);
    pieces_.pop_front();
    if (share_) share_->shrink_to(piece_bytes_);
  }
  if (pieces_.empty()) return {};
  return BytesView(pieces_.front()).substr(used_of_front_, bytes_max);
}

Result<BytesView> ClientBuffer::take_some() {
  CHECK(size_ > 0);
  if (should_make_way()) move_to_spool();
  if (blocks_.empty()) {
    const BytesView bytes = front_in_memory(kTakenBytesMax);
    used_of_front_ += bytes.size();
    size_ -= bytes.size();
    return bytes;
  }
  TRY(read_block_, blocks_.front().read());
  blocks_.pop_front();
  size_ -= read_block_.size();
  return BytesView(read_block_);
}

Result<Bytes> ClientBuffer::take_all() {
  Bytes all;
  if (blocks_.empty() && pieces_.size() == 1 && used_of_front_ == 0) {
    all = std::move(pieces_.front());
  } else {
    all.reserve(size_);
    for (const Spool::Block& block : blocks_) {
      TRY(const Bytes bytes, block.read());
      all += bytes;
    }
    for (const Bytes& piece : pieces_) all.append(piece, std::exchange(used_of_front_, 0));
  }
  blocks_.clear();
  pieces_.clear();
  size_ = piece_bytes_ = 0;
  if (share_) share_->shrink_to(0);
  return all;
}

// Tested by tests/core/http/request_memory_test.cc and the scenario crowds.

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
