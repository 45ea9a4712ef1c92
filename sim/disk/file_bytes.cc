// Tested by tests/sim/file_bytes_test.cc and disk_image_test.cc.
#include "sim/disk/file_bytes.h"

#include <algorithm>
#include <cstring>

#include "core/base/check.h"

namespace keelson::sim {

namespace {

constexpr std::size_t kBlockBytes = 64 * 1024;
constexpr std::size_t kPageSize = 4096;

// Calls `visit(block, at, begin, length)` for each block's part of a range: where it is in the
// block, and where in the range.
template <typename Visit>
void for_each_part(std::uint64_t offset, std::uint64_t length, Visit visit) {
  for (std::uint64_t begin = 0; begin < length;) {
    const std::size_t at = (offset + begin) % kBlockBytes;
    const std::size_t part = std::min<std::uint64_t>(kBlockBytes - at, length - begin);
    visit((offset + begin) / kBlockBytes, at, begin, part);
    begin += part;
  }
}

// Returns the bytes that a block stores of this part. The rest of the part is zeros.
BytesView stored_part(const std::vector<char>* block, std::size_t at, std::size_t length) {
  if (block == nullptr || at >= block->size()) return {};
  return BytesView(block->data(), block->size()).substr(at, length);
}

}  // namespace

bool is_zeros(BytesView bytes) {
  return bytes.empty() ||
         (bytes.front() == '\0' && bytes.substr(1) == bytes.substr(0, bytes.size() - 1));
}

std::size_t FileBytes::index_of(std::uint64_t number) const {
  // Fast path: most files have no holes.
  if (number < blocks_.size() && blocks_[number].number == number) return number;
  return std::ranges::lower_bound(blocks_, number, {}, &NumberedBlock::number) - blocks_.begin();
}

const std::vector<char>* FileBytes::find(std::uint64_t number) const {
  const std::size_t index = index_of(number);
  const bool is_stored = index < blocks_.size() && blocks_[index].number == number;
  return is_stored ? blocks_[index].block.get() : nullptr;
}

Bytes FileBytes::read(std::uint64_t offset, std::uint64_t length) const {
  if (offset >= size_) return {};
  const std::size_t size = std::min(length, size_ - offset);
  Bytes bytes;
  bytes.reserve(size);
  for_each_part(offset, size, [&](std::size_t number, std::size_t at, std::size_t,
                                  std::size_t part) {
    const BytesView stored = stored_part(find(number), at, part);
    if (!stored.empty()) bytes.append(stored);
    if (stored.size() < part) bytes.append(part - stored.size(), '\0');
  });
  return bytes;
}

void FileBytes::read_into(std::span<char> into, std::uint64_t offset) const {
  CHECK(offset + into.size() <= size_);
  for_each_part(offset, into.size(), [&](std::size_t number, std::size_t at, std::size_t begin,
                                         std::size_t length) {
    const BytesView stored = stored_part(find(number), at, length);
    const std::size_t copied = stored.copy(into.data() + begin, length);
    if (copied < length) std::memset(into.data() + begin + copied, 0, length - copied);
  });
}

std::vector<std::pair<std::uint64_t, std::uint64_t>> FileBytes::stored_parts() const {
  std::vector<std::pair<std::uint64_t, std::uint64_t>> parts;
  for (const auto& [number, block] : blocks_) {
    parts.emplace_back(number * kBlockBytes, block->size());
  }
  return parts;
}

void FileBytes::write(BytesView bytes, std::uint64_t offset) {
  if (bytes.empty()) return;
  if (offset + bytes.size() > size_) resize(offset + bytes.size());
  for_each_part(offset, bytes.size(), [&](std::size_t number, std::size_t at, std::size_t begin,
                                          std::size_t length) {
    write_block(number, bytes.substr(begin, length), at);
  });
}

void FileBytes::write_block(std::uint64_t number, BytesView bytes, std::size_t at) {
  CHECK(at + bytes.size() <= kBlockBytes);
  const std::size_t index = index_of(number);
  const bool is_stored = index < blocks_.size() && blocks_[index].number == number;
  const std::size_t there = is_stored ? blocks_[index].block->size() : 0;
  if (at >= there && is_zeros(bytes)) return;
  if (!is_stored) {
    blocks_.insert(blocks_.begin() + static_cast<std::ptrdiff_t>(index),
                   {number, std::make_shared<std::vector<char>>()});
  }
  CHECK(index == 0 || blocks_[index - 1].number < number);
  Block& block = blocks_[index].block;
  if (block.use_count() > 1) block = std::make_shared<std::vector<char>>(*block);
  std::vector<char>& own = *block;
  const std::size_t end = at + bytes.size();
  if (end > own.capacity()) {
    // A block that keeps growing beyond a page belongs to a log, as a rule, and will be filled.
    own.reserve(there > 0 && end > kPageSize ? kBlockBytes : std::max(end, 2 * own.capacity()));
  }
  if (at > there) own.resize(at);
  const std::size_t overwritten = std::min(bytes.size(), own.size() - at);
  if (overwritten > 0) std::memcpy(own.data() + at, bytes.data(), overwritten);
  own.insert(own.end(), bytes.begin() + overwritten, bytes.end());
}

void FileBytes::resize(std::uint64_t size) {
  if (size >= std::exchange(size_, size)) return;
  blocks_.resize(index_of((size + kBlockBytes - 1) / kBlockBytes));
  const std::size_t rest = size % kBlockBytes;
  if (blocks_.empty() || blocks_.back().number != size / kBlockBytes) return;
  // What follows when the file grows again is zeros.
  Block& last = blocks_.back().block;
  if (last->size() <= rest) return;
  last = std::make_shared<std::vector<char>>(last->begin(),
                                             last->begin() + static_cast<std::ptrdiff_t>(rest));
}

void FileBytes::append_rest_of(const FileBytes& other) {
  const std::uint64_t begin = size_;
  if (begin >= other.size_) return;
  resize(other.size_);
  const std::uint64_t shared = (begin + kBlockBytes - 1) / kBlockBytes;
  write(other.read(begin, shared * kBlockBytes - begin), begin);
  CHECK(blocks_.empty() || blocks_.back().number < shared);
  const auto first = other.blocks_.begin() + static_cast<std::ptrdiff_t>(other.index_of(shared));
  blocks_.insert(blocks_.end(), first, other.blocks_.end());
}

void FileBytes::share_blocks_of(const FileBytes& other, std::uint64_t end) {
  for (auto& [number, block] : blocks_) {
    if (number >= end / kBlockBytes) return;
    const std::vector<char>* const its = other.find(number);
    if (its == nullptr || its == block.get() || *its != *block) continue;
    block = other.blocks_[other.index_of(number)].block;
  }
}

std::vector<std::pair<std::uint64_t, std::uint64_t>> FileBytes::parts_of_either(
    const FileBytes& other, std::uint64_t offset, std::uint64_t length) const {
  std::vector<std::pair<std::uint64_t, std::uint64_t>> parts;
  const std::uint64_t end = offset + std::min(length, UINT64_MAX - offset);
  for (const FileBytes* const file : {this, &other}) {
    for (std::size_t i = file->index_of(offset / kBlockBytes); i < file->blocks_.size(); ++i) {
      const auto& [number, block] = file->blocks_[i];
      const std::uint64_t begin = std::max(number * kBlockBytes, offset);
      if (begin >= end) break;
      // A block that both have is named once, and not at all if they share it.
      if (file == this ? other.find(number) == block.get() : find(number) != nullptr) continue;
      parts.emplace_back(begin, std::min((number + 1) * kBlockBytes, end) - begin);
    }
  }
  return parts;
}

Bytes FileBytes::read_with_zeros(std::uint64_t offset, std::uint64_t length) const {
  Bytes bytes = read(offset, length);
  bytes.resize(length);
  return bytes;
}

bool FileBytes::has_bytes_of(const FileBytes& other, std::uint64_t offset,
                             std::uint64_t length) const {
  return std::ranges::all_of(parts_of_either(other, offset, length), [&](const auto& part) {
    return read_with_zeros(part.first, part.second) ==
           other.read_with_zeros(part.first, part.second);
  });
}

void FileBytes::take_bytes_of(const FileBytes& other, std::uint64_t offset, std::uint64_t length) {
  CHECK(offset + length <= size_);
  for (const auto& [begin, size] : parts_of_either(other, offset, length)) {
    write(other.read_with_zeros(begin, size), begin);
  }
}

bool FileBytes::operator==(const FileBytes& other) const {
  return size_ == other.size_ && has_bytes_of(other, 0, size_);
}

}  // namespace keelson::sim
