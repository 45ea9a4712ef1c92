// Decimal: a number as DynamoDB has it: exact, with up to 38 significant digits, zero or from
// 1E-130 to 9.99…E+125 in magnitude. Equal numbers have one representation: 1.0 and 1 are the same.
#pragma once

#include <compare>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/base/result.h"

namespace keelson::api::dynamodb {

class Decimal {
 public:
  static constexpr std::size_t kDigitsMax = 38;

  Decimal() = default;  // Zero.

  // Takes "12", "-0.5", ".5", "1E+10". Errors: invalid_argument, in DynamoDB's words.
  static Result<Decimal> parse(std::string_view text);

  // Without an exponent, leading or trailing zeros: "1200", "0.05", "-3".
  std::string to_string() const;

  bool is_zero() const { return digits_.empty(); }
  Decimal negated() const;

  // What the number adds to the size of its item, in bytes.
  std::size_t size_in_item() const;

  std::strong_ordering operator<=>(const Decimal& other) const;
  bool operator==(const Decimal& other) const = default;

  // Never rounds. Errors: invalid_argument if the sum is out of range or needs too many digits.
  friend Result<Decimal> add(const Decimal& a, const Decimal& b);

  // Octets that sort as the numbers do, and say themselves where they end:
  //
  //   number   = 2 | sign exponent pairs end
  //   sign     = 3, or 1 if negative; then every octet that follows is inverted
  //   exponent = of 0.d1d2… × 10^exponent, plus 200; 2 octets, big-endian
  //   pairs    = two digits to an octet, plus 1        end = 0
  void append_to(Bytes& out) const;
  // Takes the number off the beginning. Errors: corrupt.
  static Result<Decimal> take_from(BytesView& bytes);

 private:
  static Result<Decimal> make(bool is_negative, int exponent, std::string digits);

  // The value is 0.d1d2… × 10^exponent. Invariant: neither the first nor the last digit is 0, and
  // zero has no digits, exponent 0, and is not negative.
  bool is_negative_ = false;
  int exponent_ = 0;
  std::string digits_;
};

}  // namespace keelson::api::dynamodb
