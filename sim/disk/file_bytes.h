// The bytes of a simulated file, in blocks: it grows without being copied, a copy shares the blocks
// until one of the two changes them, and zeros that nobody wrote take no memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "core/base/bytes.h"

namespace keelson::sim {

bool is_zeros(BytesView bytes);

class FileBytes {
 public:
  std::uint64_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  // As many of these as there are.
  Bytes read(std::uint64_t offset, std::uint64_t length) const;
  Bytes all() const { return read(0, size_); }
  // REQUIRES: offset + into.size() <= size().
  void read_into(std::span<char> into, std::uint64_t offset) const;

  // The offsets and lengths of the parts that take memory, in order. All else is zeros.
  std::vector<std::pair<std::uint64_t, std::uint64_t>> stored_parts() const;

  // A file that is too short for it is made longer, with zeros before `offset`.
  void write(BytesView bytes, std::uint64_t offset);
  // What is added is zeros.
  void resize(std::uint64_t size);
  // What `other` has beyond this one's end is added to it; whole blocks are shared.
  void append_rest_of(const FileBytes& other);
  // Takes the other's blocks below `end` in the place of its own that have the same bytes.
  void share_blocks_of(const FileBytes& other, std::uint64_t end);

  // These cost what the files store, however long their holes are. Bytes beyond the end of a file
  // count as zeros.
  bool has_bytes_of(const FileBytes& other, std::uint64_t offset, std::uint64_t length) const;
  // REQUIRES: offset + length <= size().
  void take_bytes_of(const FileBytes& other, std::uint64_t offset, std::uint64_t length);
  bool operator==(const FileBytes& other) const;

 private:
  // Shorter than a block may be: the rest is zeros.
  using Block = std::shared_ptr<std::vector<char>>;
  struct NumberedBlock {
    std::uint64_t number;
    Block block;
  };

  // Returns the index of the first block that has this number or a higher one.
  std::size_t index_of(std::uint64_t number) const;
  // Returns null for a hole.
  const std::vector<char>* find(std::uint64_t number) const;
  void write_block(std::uint64_t number, BytesView bytes, std::size_t at);
  // Returns the offsets and lengths of the parts of the range where either file has a block.
  std::vector<std::pair<std::uint64_t, std::uint64_t>> parts_of_either(const FileBytes& other,
                                                                       std::uint64_t offset,
                                                                       std::uint64_t length) const;
  Bytes read_with_zeros(std::uint64_t offset, std::uint64_t length) const;

  std::uint64_t size_ = 0;
  std::vector<NumberedBlock> blocks_;  // In the order of their numbers. None is null.
};

}  // namespace keelson::sim
