// Tested by tests/admin/buckets_api_test.cc, tables_api_test.cc and queues_api_test.cc.
#include "admin/requests/catalogue.h"

#include <algorithm>
#include <boost/json.hpp>

#include "admin/requests/data_request.h"
#include "core/kv/key_range.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

constexpr std::size_t kNamesOnPage = 100;
constexpr std::size_t kNamesOnPageMax = 1000;

}  // namespace

OrRefusal<NamedPath> NamedPath::of(std::string_view path,
                                   std::initializer_list<std::string_view> parts) {
  std::vector<std::string> segments = segments_of(path);  // The first is empty: "/b/objects".
  if (segments.size() > 4) return api::json_error(404, "unknown_endpoint");
  if (segments.size() > 2) {
    const std::string form = segments[2] + (segments.size() == 4 ? "/" : "");
    if (std::find(parts.begin(), parts.end(), form) == parts.end()) {
      return api::json_error(404, "unknown_endpoint");
    }
  }
  if (segments.size() > 1 && segments[1].empty()) {
    return api::json_error(400, "invalid_path", "the name in the path is empty");
  }
  NamedPath named;
  if (segments.size() > 1) named.name = std::move(segments[1]);
  if (segments.size() > 2) named.part = std::move(segments[2]);
  if (segments.size() > 3) named.id = std::move(segments[3]);
  return named;
}

api::HttpResponse list_names(const api::HttpRequest& request, kv::Store& store,
                             const Catalogue& catalogue, Deadline deadline) {
  TRY(expect_method(request, {"GET", "HEAD", "POST"}));
  TRY(const PageRequest page, PageRequest::of(request, kNamesOnPage, kNamesOnPageMax));
  Bytes at = catalogue.key_beginning + page.prefix;
  const Bytes end = kv::end_of(at);
  // The token is the last name of the page before.
  if (!page.next_token.empty()) {
    at = std::max(at, catalogue.key_beginning + page.next_token + Bytes(1, '\0'));
  }
  json::array list;
  std::string last;
  bool has_more = false;
  while (at < end && !has_more) {
    const auto reply = store.scan({.from = at,
                                   .to = end,
                                   .rows_limit = page.limit + 1,
                                   .value_octets = catalogue.value_octets},
                                  deadline);
    if (!reply) return leader_unavailable(reply.error().message, false);
    for (const kv::ScannedRow& row : reply->rows) {
      const std::string name = row.key.substr(catalogue.key_beginning.size());
      catalogue.add(list, name, row.value);
      has_more = list.size() > page.limit;
      if (has_more) break;
      last = name;
    }
    at = reply->covered_to;
  }
  if (has_more) list.pop_back();
  json::object answer{{catalogue.member, std::move(list)}};
  if (has_more) answer["next_token"] = last;
  return json_answer(200, answer);
}

}  // namespace keelson::admin
