// Tested by tests/core/http/http_test.cc.
#include "core/http/http.h"

#include <algorithm>
#include <boost/beast/http/status.hpp>
#include <cstring>

#include "core/base/number.h"
#include "core/base/text.h"
#include "core/http/json.h"

namespace keelson::api {

namespace {

// More than most requests and answers have: room for them is made once.
constexpr std::size_t kFieldsExpected = 8;

// Compares the bytes of one word at once.
template <typename Word>
bool is_equal_word(const char* a, const char* b) {
  constexpr Word kEachByte = ~Word{0} / 255;
  Word ours = 0, theirs = 0;
  std::memcpy(&ours, a, sizeof ours);
  std::memcpy(&theirs, b, sizeof theirs);
  if (ours == theirs) return true;
  const Word lowered = (ours | 0x20 * kEachByte) & 0x7f * kEachByte;
  const Word from_a = lowered + (0x80 - 'a') * kEachByte;
  const Word beyond_z = lowered + (0x7f - 'z') * kEachByte;
  const Word case_bits = (from_a & ~beyond_z & ~ours & 0x80 * kEachByte) >> 2;
  return ((ours ^ theirs) & ~case_bits) == 0;
}

// It begins at the end, because many names begin with "x-amz-". REQUIRES: size >= sizeof(Word).
template <typename Word>
bool have_equal_words(const char* a, const char* b, std::size_t size) {
  for (; size > sizeof(Word); size -= sizeof(Word)) {
    if (!is_equal_word<Word>(a + size - sizeof(Word), b + size - sizeof(Word))) return false;
  }
  return is_equal_word<Word>(a, b);
}

bool is_unreserved(char c) {
  return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' ||
         c == '.' || c == '_' || c == '~';
}

}  // namespace

void HttpHeaders::add(std::string_view name, std::string value) {
  // emplace_back() converts this in the field's place, which saves moving two strings.
  struct NewField {
    std::string_view name;
    std::string& value;
    explicit operator Field() const { return {std::string(name), std::move(value)}; }
  };
  if (fields_.capacity() == 0) fields_.reserve(kFieldsExpected);
  sizes_ |= size_bit(name);
  fields_.emplace_back(NewField{name, value});
}

void HttpHeaders::set(std::string_view name, std::string value) {
  if (find(name) == nullptr) return add(name, std::move(value));
  const std::string kept(name);  // `name` may be that of a field that is removed.
  std::erase_if(fields_, [&](const Field& field) { return equal_without_case(field.name, kept); });
  add(kept, std::move(value));
}

const std::string* HttpHeaders::search(std::string_view name) const {
  for (const Field& field : fields_) {
    if (equal_without_case(field.name, name)) return &field.value;
  }
  return nullptr;
}

std::size_t HttpHeaders::count(std::string_view name) const {
  if (!may_have(name)) return 0;
  return static_cast<std::size_t>(
      std::count_if(fields_.begin(), fields_.end(),
                    [&](const Field& field) { return equal_without_case(field.name, name); }));
}

bool HttpHeaders::has_token(std::string_view name, std::string_view token) const {
  if (!may_have(name)) return false;
  for (const Field& field : fields_) {
    if (!equal_without_case(field.name, name)) continue;
    std::string_view rest = field.value;
    while (!rest.empty()) {
      const std::size_t comma = std::min(rest.find(','), rest.size());
      if (equal_without_case(trim(rest.substr(0, comma)), token)) return true;
      rest.remove_prefix(std::min(comma + 1, rest.size()));
    }
  }
  return false;
}

void HttpRequest::set_target(std::string_view whole) {
  target = whole;
  std::string_view rest = target;
  authority.clear();
  // RFC 9112 §3.2.2: a server must accept the absolute form, whose path is that of the origin form.
  const std::size_t scheme_end = rest.starts_with('/') ? std::string_view::npos : rest.find("://");
  if (scheme_end != std::string_view::npos &&
      rest.substr(0, scheme_end).find_first_of("/?") == std::string_view::npos) {
    rest.remove_prefix(scheme_end + 3);
    const std::size_t end = std::min(rest.find_first_of("/?#"), rest.size());
    authority = rest.substr(0, end);
    rest.remove_prefix(end);
  }
  // A fragment has no business in a request; what is behind it names nothing.
  rest = rest.substr(0, rest.find('#'));
  const std::size_t question = rest.find('?');
  raw_path.clear();
  raw_path += rest.substr(0, question);
  query.clear();
  if (question != std::string_view::npos) query += rest.substr(question + 1);
  if (raw_path.empty()) raw_path = "/";
}

void HttpRequest::clear() {
  constexpr std::size_t kBodyKept = 16 * 1024;
  method.clear();
  target.clear();
  authority.clear();
  raw_path.clear();
  query.clear();
  minor_version = 1;
  headers.clear();
  body.clear();
  if (body.capacity() > kBodyKept) body.shrink_to_fit();
  body_source = nullptr;
  step_time = {};
  peer.clear();
  is_secure = false;
  tls_version.clear();
  arrived = {};
}

std::optional<std::string> HttpRequest::decode_path(std::string_view raw) {
  std::optional<std::string> decoded = percent_decode(raw);
  if (decoded && decoded->find('\0') != std::string::npos) return std::nullopt;
  return decoded;
}

HttpHandler& HttpHandler::handler_of(const HttpRequest&) { return *this; }

bool HttpHandler::streams_body(const HttpRequest&) const {
  return false;
}

std::size_t HttpHandler::body_limit(const HttpRequest&) const {
  return 64 * 1024;
}

HttpResponse HttpHandler::refusal(const HttpRequest&, int status, std::string_view message) const {
  HttpResponse response{.status = status, .headers = {}, .body = std::string(message) + "\n"};
  response.headers.add("Content-Type", "text/plain; charset=utf-8");
  response.headers.add("Cache-Control", "no-store");
  return response;
}

std::string_view reason_phrase(int status) {
  namespace http = boost::beast::http;
  if (status == 413) return "Content Too Large";  // RFC 9110 has renamed it since.
  const http::status known = http::int_to_status(static_cast<unsigned>(status));
  if (known == http::status::unknown) return "Unknown";
  const auto phrase = http::obsolete_reason(known);
  return {phrase.data(), phrase.size()};
}

std::optional<std::string> percent_decode(std::string_view text) {
  if (text.find('%') == std::string_view::npos) return std::string(text);
  std::string decoded;
  decoded.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      decoded += text[i];
      continue;
    }
    if (i + 2 >= text.size()) return std::nullopt;
    const auto byte = parse_number<std::uint8_t>(text.substr(i + 1, 2), 16);
    if (!byte) return std::nullopt;
    decoded += static_cast<char>(*byte);
    i += 2;
  }
  return decoded;
}

std::string percent_encode(std::string_view text, bool keep_slash) {
  static constexpr char kDigits[] = "0123456789ABCDEF";
  std::string encoded;
  encoded.reserve(text.size());
  for (const char c : text) {
    if (is_unreserved(c) || (keep_slash && c == '/')) {
      encoded += c;
      continue;
    }
    const auto octet = static_cast<unsigned char>(c);
    encoded += '%';
    encoded += kDigits[octet >> 4];
    encoded += kDigits[octet & 15];
  }
  return encoded;
}

std::optional<std::vector<QueryParameter>> parse_query(std::string_view query, bool plus_is_space) {
  const auto decode = [&](std::string_view piece) {
    if (!plus_is_space || piece.find('+') == std::string_view::npos) return percent_decode(piece);
    std::string spaced(piece);
    std::replace(spaced.begin(), spaced.end(), '+', ' ');
    return percent_decode(spaced);
  };
  std::vector<QueryParameter> parameters;
  while (!query.empty()) {
    const std::size_t end = std::min(query.find('&'), query.size());
    const std::string_view piece = query.substr(0, end);
    query.remove_prefix(std::min(end + 1, query.size()));
    if (piece.empty()) continue;
    const std::size_t equals = piece.find('=');
    auto name = decode(piece.substr(0, equals));
    auto value =
        equals == std::string_view::npos ? std::string() : decode(piece.substr(equals + 1));
    if (!name || !value) return std::nullopt;
    parameters.push_back({*std::move(name), *std::move(value), equals != std::string_view::npos});
  }
  return parameters;
}

bool equal_without_case(const char* a, const char* b, std::size_t size) {
  if (size == 0) return true;
  if ((a[size - 1] | 0x20) != (b[size - 1] | 0x20)) return false;
  if (size >= 8) return have_equal_words<std::uint64_t>(a, b, size);
  if (size >= 4) return have_equal_words<std::uint32_t>(a, b, size);
  return std::equal(a, a + size, b,
                    [](char x, char y) { return to_lower_letter(x) == to_lower_letter(y); });
}

std::string_view trim(std::string_view text) {
  const auto is_blank = [](char c) { return c == ' ' || c == '\t'; };
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  return text;
}

HttpResponse json_error(int status, std::string_view code, std::string_view message) {
  HttpResponse response{.status = status, .headers = {}, .body = {}};
  response.headers.add("Content-Type", "application/json; charset=utf-8");
  response.headers.add("X-Content-Type-Options", "nosniff");
  response.headers.add("Cache-Control", "no-store");
  response.body = "{\"error\":" + json_quote(code);
  if (!message.empty()) response.body += ",\"message\":" + json_quote(message);
  response.body += '}';
  return response;
}

}  // namespace keelson::api
