// Tested by tests/core/dynamodb/decimal_test.cc.
#include "core/dynamodb/values/decimal.h"

#include <algorithm>
#include <utility>

#include "core/aws/characters.h"

namespace keelson::api::dynamodb {

namespace {

// Of 0.d1d2… × 10^exponent: 1E-130 is 0.1E-129.
constexpr int kExponentMin = -129;
constexpr int kExponentMax = 126;
constexpr int kExponentBias = 200;
// No exponent in a text needs more; with more digits it is out of range anyway.
constexpr int kExponentTextMax = 100'000;

Error not_a_number(std::string_view text) {
  return {ErrorCode::invalid_argument,
          "The parameter cannot be converted to a numeric value: " + std::string(text)};
}

// Appends the digits that `text` begins with, and takes them off it.
void take_digits(std::string_view& text, std::string& digits) {
  while (!text.empty() && is_digit(text.front())) {
    digits += text.front();
    text.remove_prefix(1);
  }
}

bool take_sign(std::string_view& text) {
  if (text.empty() || (text.front() != '-' && text.front() != '+')) return false;
  const bool is_negative = text.front() == '-';
  text.remove_prefix(1);
  return is_negative;
}

// The digit at 10^-(place + 1) of 0.d1d2….
int digit_at(const std::string& digits, int place) {
  if (place < 0 || place >= static_cast<int>(digits.size())) return 0;
  return digits[static_cast<std::size_t>(place)] - '0';
}

}  // namespace

Result<Decimal> Decimal::parse(std::string_view text) {
  std::string_view rest = text;
  const bool is_negative = take_sign(rest);
  std::string digits;
  take_digits(rest, digits);
  int exponent = static_cast<int>(digits.size());
  if (!rest.empty() && rest.front() == '.') {
    rest.remove_prefix(1);
    take_digits(rest, digits);
  }
  if (digits.empty()) return not_a_number(text);
  if (!rest.empty() && (rest.front() == 'e' || rest.front() == 'E')) {
    rest.remove_prefix(1);
    const bool is_below = take_sign(rest);
    std::string power;
    take_digits(rest, power);
    if (power.empty()) return not_a_number(text);
    int value = 0;
    for (const char c : power) value = std::min(10 * value + (c - '0'), kExponentTextMax);
    exponent += is_below ? -value : value;
  }
  if (!rest.empty()) return not_a_number(text);
  return make(is_negative, exponent, std::move(digits));
}

Result<Decimal> Decimal::make(bool is_negative, int exponent, std::string digits) {
  const std::size_t first = digits.find_first_not_of('0');
  if (first == std::string::npos) return Decimal();
  digits.erase(0, first);
  digits.erase(digits.find_last_not_of('0') + 1);
  exponent -= static_cast<int>(first);
  if (digits.size() > kDigitsMax) {
    return Error{ErrorCode::invalid_argument,
                 "Attempting to store more than 38 significant digits in a Number"};
  }
  if (exponent > kExponentMax) {
    return Error{ErrorCode::invalid_argument,
                 "Number overflow. Attempting to store a number with magnitude larger than "
                 "supported range"};
  }
  if (exponent < kExponentMin) {
    return Error{ErrorCode::invalid_argument,
                 "Number underflow. Attempting to store a number with magnitude smaller than "
                 "supported range"};
  }
  Decimal number;
  number.is_negative_ = is_negative;
  number.exponent_ = exponent;
  number.digits_ = std::move(digits);
  return number;
}

std::string Decimal::to_string() const {
  if (is_zero()) return "0";
  std::string text = is_negative_ ? "-" : "";
  if (exponent_ <= 0) {
    text += "0.";
    text.append(static_cast<std::size_t>(-exponent_), '0');
    return text + digits_;
  }
  const auto whole = static_cast<std::size_t>(exponent_);
  if (digits_.size() <= whole) return text + digits_ + std::string(whole - digits_.size(), '0');
  return text + digits_.substr(0, whole) + "." + digits_.substr(whole);
}

Decimal Decimal::negated() const {
  Decimal other = *this;
  other.is_negative_ = !is_zero() && !is_negative_;
  return other;
}

// A byte for each power of 100 from the first digit to the last, one for the number, one for a
// minus.
std::size_t Decimal::size_in_item() const {
  if (is_zero()) return 1;
  const auto half_rounded_up = [](int value) { return value >= 0 ? (value + 1) / 2 : value / 2; };
  const int last = exponent_ - static_cast<int>(digits_.size());
  const int pairs = half_rounded_up(exponent_) + half_rounded_up(-last);
  return 1 + static_cast<std::size_t>(pairs) + (is_negative_ ? 1 : 0);
}

std::strong_ordering Decimal::operator<=>(const Decimal& other) const {
  const auto sign = [](const Decimal& n) { return n.is_zero() ? 0 : n.is_negative_ ? -1 : 1; };
  if (sign(*this) != sign(other)) return sign(*this) <=> sign(other);
  const Decimal& low = is_negative_ ? other : *this;
  const Decimal& high = is_negative_ ? *this : other;
  if (low.exponent_ != high.exponent_) return low.exponent_ <=> high.exponent_;
  return low.digits_ <=> high.digits_;
}

Result<Decimal> add(const Decimal& a, const Decimal& b) {
  if (a.is_zero()) return b;
  if (b.is_zero()) return a;
  // Of |a| >= |b|, the sum has the sign of a.
  Decimal a_magnitude = a, b_magnitude = b;
  a_magnitude.is_negative_ = b_magnitude.is_negative_ = false;
  if (a_magnitude < b_magnitude) return add(b, a);
  const int top = a.exponent_ + 1;  // One more digit than a has, for the carry.
  const int bottom = std::min(a.exponent_ - static_cast<int>(a.digits_.size()),
                              b.exponent_ - static_cast<int>(b.digits_.size()));
  std::string digits(static_cast<std::size_t>(top - bottom), '0');
  int carry = 0;
  for (int place = top - bottom - 1; place >= 0; --place) {
    const int of_a = digit_at(a.digits_, place - (top - a.exponent_));
    const int of_b = digit_at(b.digits_, place - (top - b.exponent_));
    const int sum = of_a + carry + (a.is_negative_ == b.is_negative_ ? of_b : -of_b);
    carry = sum < 0 ? -1 : sum / 10;
    digits[static_cast<std::size_t>(place)] = static_cast<char>('0' + (sum + 10) % 10);
  }
  return Decimal::make(a.is_negative_, top, std::move(digits));
}

void Decimal::append_to(Bytes& out) const {
  if (is_zero()) {
    out += '\2';
    return;
  }
  const std::size_t begin = out.size() + 1;
  out += is_negative_ ? '\1' : '\3';
  const int exponent = exponent_ + kExponentBias;
  out += static_cast<char>(exponent / 256);
  out += static_cast<char>(exponent % 256);
  for (std::size_t i = 0; i < digits_.size(); i += 2) {
    const int second = i + 1 < digits_.size() ? digits_[i + 1] - '0' : 0;
    out += static_cast<char>(10 * (digits_[i] - '0') + second + 1);
  }
  out += '\0';
  if (!is_negative_) return;
  for (std::size_t i = begin; i < out.size(); ++i) out[i] = static_cast<char>(~out[i]);
}

Result<Decimal> Decimal::take_from(BytesView& bytes) {
  Error corrupt{ErrorCode::corrupt, "a number that cannot be read"};
  if (bytes.empty() || bytes[0] < 1 || bytes[0] > 3) return corrupt;
  const char sign = bytes[0];
  bytes.remove_prefix(1);
  if (sign == 2) return Decimal();
  const auto next = [&]() -> int {
    if (bytes.empty()) return -1;
    const int octet = static_cast<unsigned char>(sign == 1 ? ~bytes[0] : bytes[0]);
    bytes.remove_prefix(1);
    return octet;
  };
  const int high = next();
  const int low = next();
  std::string digits;
  int pair = next();
  for (; pair > 0 && pair <= 100; pair = next()) {
    digits += static_cast<char>('0' + (pair - 1) / 10);
    digits += static_cast<char>('0' + (pair - 1) % 10);
  }
  if (high < 0 || low < 0 || pair != 0 || digits.empty()) return corrupt;
  auto number = make(sign == 1, 256 * high + low - kExponentBias, std::move(digits));
  if (!number) return corrupt;
  return number;
}

}  // namespace keelson::api::dynamodb
