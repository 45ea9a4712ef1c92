// Tested by tests/core/aws/sigv4_test.cc and tests/core/aws/sigv4_rules_test.cc.
#include "core/aws/sigv4_canonical.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/digest/checksums.h"
#include "core/http/http.h"

namespace keelson::api {

namespace {

constexpr std::size_t kUsualHeadersBytes = 400;

void append_with_single_blanks(std::string_view value, std::string& out) {
  if (!value.contains(' ') && !value.contains('\t')) {
    out += value;
    return;
  }
  bool after_blank = false;
  for (const char c : value) {
    const bool blank = c == ' ' || c == '\t';
    if (!blank || !after_blank) out += blank ? ' ' : c;
    after_blank = blank;
  }
}

std::string joined_lines(std::initializer_list<std::string_view> lines) {
  std::size_t size = 0;
  for (const std::string_view line : lines) size += line.size() + 1;
  std::string text(size - 1, '\n');
  std::size_t at = 0;
  for (const std::string_view line : lines) at += line.copy(&text[at], line.size()) + 1;
  return text;
}

// "name:value\n" for each name, values trimmed, runs of blanks made one, several joined by commas.
std::string header_lines(const HttpHeaders& headers, std::string_view names) {
  std::string out;
  out.reserve(kUsualHeadersBytes);
  while (!names.empty()) {
    const std::string_view name = take_list_item(names, ';');
    out += name;
    out += ':';
    bool first = true;
    for (const auto& field : headers) {
      if (!equal_without_case(field.name, name)) continue;
      if (!first) out += ',';
      first = false;
      append_with_single_blanks(trim(field.value), out);
    }
    out += '\n';
  }
  return out;
}

std::string sign_lines(std::initializer_list<std::string_view> request, std::string_view amz_date,
                       std::string_view scope, HmacSha256& key) {
  const std::string hash = to_hex(sha256(joined_lines(request)));
  const auto signature = key.of({joined_lines({kSigV4Algorithm, amz_date, scope, hash})});
  return to_hex({signature.data(), signature.size()});
}

constexpr SigV4Rules kRules[] = {
    {.service = "s3",
     .payload = SigV4Rules::Payload::declared,
     .path = SigV4Rules::Path::as_sent,
     .signed_prefix = "x-amz-",
     .requires_expires = true},
    {.service = ""},
};

// Without empty segments, "." and ".." (RFC 3986 §5.2.4); a slash at the end stays.
std::string normalised(std::string_view path) {
  const bool ends_in_slash = path.ends_with('/');
  std::vector<std::string_view> segments;
  while (!path.empty()) {
    const std::string_view segment = take_list_item(path, '/');
    if (segment.empty() || segment == ".") continue;
    if (segment != "..") {
      segments.push_back(segment);
    } else if (!segments.empty()) {
      segments.pop_back();
    }
  }
  std::string out;
  for (const std::string_view segment : segments) out.append(1, '/').append(segment);
  if (ends_in_slash || out.empty()) out += '/';
  return out;
}

void add_if_new(std::vector<std::string>& paths, std::string path) {
  if (std::find(paths.begin(), paths.end(), path) == paths.end()) paths.push_back(std::move(path));
}

}  // namespace

// Each pair encoded, sorted by name and then value; the presigned signature does not cover itself.
std::string canonical_query(const std::vector<QueryParameter>& parameters) {
  std::vector<std::pair<std::string, std::string>> encoded;
  for (const QueryParameter& parameter : parameters) {
    if (parameter.name == "X-Amz-Signature") continue;
    encoded.emplace_back(percent_encode(parameter.name), percent_encode(parameter.value));
  }
  std::sort(encoded.begin(), encoded.end());
  std::string out;
  for (const auto& [name, value] : encoded) {
    if (!out.empty()) out += '&';
    out.append(name).append(1, '=').append(value);
  }
  return out;
}

std::string join_names(const std::vector<std::string>& names) {
  std::string out;
  for (const std::string& name : names) out.append(out.empty() ? 0 : 1, ';').append(name);
  return out;
}

std::string signature_of_parts(const SignedParts& parts, std::string_view amz_date,
                               std::string_view scope, HmacSha256& key) {
  return sign_lines(
      {parts.method, parts.path, parts.query, header_lines(parts.headers, parts.signed_headers),
       parts.signed_headers, parts.payload_hash},
      amz_date, scope, key);
}

const SigV4Rules& sigv4_rules(std::string_view service) {
  const auto own = std::find_if(std::begin(kRules), std::end(kRules),
                                [&](const SigV4Rules& rules) { return rules.service == service; });
  return own == std::end(kRules) ? *std::prev(std::end(kRules)) : *own;
}

std::vector<std::string> canonical_paths(const SigV4Rules& rules, const std::string& raw_path) {
  std::vector<std::string> paths;
  if (rules.path == SigV4Rules::Path::as_sent) {
    paths.push_back(raw_path);
    if (const auto decoded = percent_decode(raw_path)) {
      add_if_new(paths, percent_encode(*decoded, /*keep_slash=*/true));
    }
    return paths;
  }
  paths.push_back(percent_encode(normalised(raw_path), /*keep_slash=*/true));
  add_if_new(paths, percent_encode(raw_path, /*keep_slash=*/true));
  add_if_new(paths, raw_path);
  return paths;
}

}  // namespace keelson::api
