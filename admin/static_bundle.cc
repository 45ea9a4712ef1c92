// Tested by tests/admin/static_bundle_test.cc.
#include "admin/static_bundle.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/aws/characters.h"
#include "core/base/check.h"
#include "core/s3/wire/conditions.h"

namespace keelson::admin {

namespace {

constexpr std::string_view kIndexPage = "index.html";

std::string_view content_type_of(std::string_view path) {
  using Entry = std::pair<std::string_view, std::string_view>;
  static constexpr std::array kTypes{
      Entry{"css", "text/css; charset=utf-8"},
      Entry{"html", "text/html; charset=utf-8"},
      Entry{"ico", "image/x-icon"},
      Entry{"js", "text/javascript; charset=utf-8"},
      Entry{"json", "application/json; charset=utf-8"},
      Entry{"map", "application/json; charset=utf-8"},
      Entry{"png", "image/png"},
      Entry{"svg", "image/svg+xml"},
      Entry{"txt", "text/plain; charset=utf-8"},
      Entry{"wasm", "application/wasm"},
      Entry{"webmanifest", "application/manifest+json"},
      Entry{"woff2", "font/woff2"},
  };
  const std::string_view extension = path.substr(path.rfind('.') + 1);
  const auto found = std::find_if(kTypes.begin(), kTypes.end(),
                                  [&](const Entry& entry) { return entry.first == extension; });
  return found != kTypes.end() ? found->second : "application/octet-stream";
}

// "app-Bx3kQ9zT.js", as bundlers name files: eight characters of base64url or more behind a dash or
// a dot, not all of them small letters, as a word would have it.
bool has_hashed_name(std::string_view path) {
  constexpr std::size_t kHashLength = 8;
  std::string_view stem = path.substr(path.rfind('/') + 1);
  stem = stem.substr(0, stem.rfind('.'));
  if (stem.size() < kHashLength + 1) return false;
  const std::string_view hash = stem.substr(stem.size() - kHashLength);
  const char before = stem[stem.size() - kHashLength - 1];
  const bool is_word = std::all_of(hash.begin(), hash.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || c == '-' || c == '_';
  });
  return (before == '-' || before == '.') && !is_word &&
         api::has_only_letters_digits_and("_-", hash);
}

// What 200, 206 and 304 have in common.
api::HttpHeaders validators_of(const StaticFile& file) {
  api::HttpHeaders headers;
  headers.add("ETag", file.etag);
  headers.add("Cache-Control",
              file.is_hashed ? "public, max-age=31536000, immutable" : "no-cache");
  headers.add("X-Content-Type-Options", "nosniff");
  return headers;
}

}  // namespace

StaticBundle::StaticBundle(std::map<std::string, Bytes> files) {
  for (auto& [path, content] : files) {
    Bytes hash;
    append_u64(hash, hash64(content));
    files_[path] = StaticFile{.content = std::move(content),
                              .content_type = std::string(content_type_of(path)),
                              .etag = '"' + to_hex(hash) + '"',
                              .is_hashed = has_hashed_name(path)};
  }
  CHECK(find(kIndexPage) != nullptr);
}

const StaticFile& StaticBundle::index() const { return *find(kIndexPage); }

const StaticFile* StaticBundle::find(std::string_view path) const {
  const auto found = files_.find(path);
  return found != files_.end() ? &found->second : nullptr;
}

api::HttpResponse StaticBundle::serve(std::string_view path,
                                      const api::HttpRequest& request) const {
  const StaticFile* const file = find(path);
  if (file == nullptr) return api::json_error(404, "not_found");
  const StaticFile* const packed = find(std::string(path) + ".gz");
  if (packed == nullptr) return serve_file(*file, request);
  const bool takes_gzip = request.headers.has_token("Accept-Encoding", "gzip");
  const StaticFile variant{packed->content, file->content_type, packed->etag, file->is_hashed};
  api::HttpResponse response = serve_file(takes_gzip ? variant : *file, request);
  response.headers.add("Vary", "Accept-Encoding");
  if (takes_gzip && response.status < 300) response.headers.add("Content-Encoding", "gzip");
  return response;
}

api::HttpResponse serve_file(const StaticFile& file, const api::HttpRequest& request) {
  // The order of RFC 9110, 13.2.2. There are no dates, so the conditions on dates do not apply.
  const std::string* if_match = request.headers.find("If-Match");
  if (if_match != nullptr && !api::s3::etag_list_contains(*if_match, file.etag, false)) {
    return api::json_error(412, "precondition_failed");
  }
  api::HttpResponse response{.status = 200, .headers = validators_of(file), .body = {}};
  const std::string* if_none_match = request.headers.find("If-None-Match");
  if (if_none_match != nullptr && api::s3::etag_list_contains(*if_none_match, file.etag, true)) {
    response.status = 304;
    return response;
  }
  response.headers.add("Accept-Ranges", "bytes");
  const std::string* if_range = request.headers.find("If-Range");
  const bool range_applies =
      request.method == "GET" && (if_range == nullptr || *if_range == file.etag);
  const std::string_view asked = range_applies ? request.headers.get("Range") : "";
  const auto range = api::s3::parse_range(asked, file.content.size());
  if (range && range->count == 0) {
    api::HttpResponse refusal = api::json_error(416, "range_not_satisfiable");
    refusal.headers.add("Content-Range", fmt::format("bytes */{}", file.content.size()));
    return refusal;
  }
  response.headers.add("Content-Type", file.content_type);
  if (!range) {
    response.body = file.content;
    return response;
  }
  response.status = 206;
  response.headers.add("Content-Range",
                       fmt::format("bytes {}-{}/{}", range->first, range->first + range->count - 1,
                                   file.content.size()));
  response.body = file.content.substr(range->first, range->count);
  return response;
}

api::HttpResponse serve_index(const StaticFile& file) {
  api::HttpResponse response{.status = 200, .headers = {}, .body = file.content};
  response.headers.add("Content-Type", file.content_type);
  response.headers.add("Cache-Control", "no-store");
  response.headers.add("X-Content-Type-Options", "nosniff");
  // The page may load only the console's files and previews, and no other page may frame it.
  response.headers.add("Content-Security-Policy",
                       "default-src 'self'; base-uri 'none'; form-action 'self'; "
                       "img-src 'self' data:; frame-src blob:; "
                       "frame-ancestors 'none'; object-src 'none'");
  response.headers.add("Referrer-Policy", "no-referrer");
  return response;
}

}  // namespace keelson::admin
