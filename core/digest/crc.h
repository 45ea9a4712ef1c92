// Crc: the two CRCs of S3 that zlib lacks. ISA-L has CRC64NVME only from 2.31, after Debian 12's.
#pragma once

#include <array>
#include <cstdint>

#include "core/base/bytes.h"

namespace keelson::api {

class Crc {
 public:
  static const Crc& castagnoli();
  static const Crc& nvme();

  // Returns the CRC of some bytes whose CRC is `before`, followed by `more`. No bytes have CRC 0.
  std::uint64_t extend(std::uint64_t before, BytesView more) const;

 private:
  // The polynomial is reflected, and lacks its highest term.
  Crc(std::uint64_t polynomial, int bits);

  std::uint64_t extend_by_tables(std::uint64_t remainder, BytesView bytes) const;

  std::uint64_t mask_;
  std::array<std::array<std::uint64_t, 256>, 8> tables_ = {};  // Table n appends n zero bytes.
  std::array<std::uint64_t, 2> folding_factors_ = {};
};

}  // namespace keelson::api
