// Tested by tests/admin/audit_test.cc.
#include "admin/audit/audit_api.h"

#include <algorithm>
#include <boost/json.hpp>
#include <map>

#include "admin/requests/data_request.h"
#include "core/base/text.h"
#include "core/http/date.h"
#include "core/http/json.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

constexpr const char* kAudit = "audit";
constexpr std::size_t kRecordsOnPage = 100;
constexpr std::size_t kRecordsOnPageMax = 1000;
constexpr Duration kPeerTime = std::chrono::seconds(2);

json::object record_entry(const AuditRecord& record, const std::string& node) {
  json::object entry{
      {"at", api::iso_date(record.at_ms)},
      {"node", node},
      {"who", record.who},
      {"role", record.role},
      {"method", record.method},
      {"path", record.path},
      {"status", record.status},
      {"from", record.from},
      {"ms", std::chrono::duration_cast<std::chrono::milliseconds>(record.took).count()}};
  if (!record.target.empty()) entry["target"] = record.target;
  if (!record.request_id.empty()) entry["id"] = record.request_id;
  if (!record.forwarded_from.empty()) entry["forwarded_from"] = record.forwarded_from;
  return entry;
}

std::string_view text_of(const json::value& record, const char* name) {
  const json::value* const text =
      record.is_object() ? record.get_object().if_contains(name) : nullptr;
  if (text == nullptr || !text->is_string()) return {};
  return {text->get_string().data(), text->get_string().size()};
}

// Leaves one record of each request: that of the node which has carried it out, if it is there.
void join_records(std::vector<json::value>& records) {
  std::map<std::string, std::size_t> places;
  std::vector<json::value> joined;
  for (json::value& record : records) {
    const std::string id(text_of(record, "id"));
    const auto [place, is_first] = places.try_emplace(id, joined.size());
    if (id.empty() || is_first) {
      joined.push_back(std::move(record));
      continue;
    }
    json::value& other = joined[place->second];
    const bool is_better = !text_of(record, "forwarded_from").empty();
    if (is_better) std::swap(record, other);
    // Who has carried it out may not know the client's address.
    if (text_of(other, "from").empty() && record.is_object() && other.is_object()) {
      other.get_object()["from"] = text_of(record, "from");
    }
  }
  records = std::move(joined);
}

}  // namespace

AuditApi::AuditApi(const AuditTrail& trail, const ClusterView& view, PeerQuestions& peers)
    : trail_(trail), view_(view), peers_(peers) {
  peers.on(kAudit, AdminRole::full,
           [this](const Caller&, std::string_view about, Deadline) { return select(about); });
}

std::string AuditApi::select(std::string_view query) const {
  api::HttpRequest asked;
  asked.query = query;
  const std::string who = query_value(asked, "who");
  const std::string operation = query_value(asked, "operation");
  const std::string name = to_lower(query_value(asked, "name"));
  const std::string after = query_value(asked, "after");
  const std::string before = query_value(asked, "before");
  const auto page = PageRequest::of(asked, kRecordsOnPage, kRecordsOnPageMax);
  const std::size_t limit = page ? page->limit : kRecordsOnPage;
  const std::string node = to_string(view_.status().node_id);
  json::array found;
  const auto& records = trail_.records();
  for (auto record = records.rbegin(); record != records.rend() && found.size() < limit; ++record) {
    const std::string at = api::iso_date(record->at_ms);
    const std::string done = record->method + ' ' + record->path;
    if (!who.empty() && record->who != who) continue;
    if (!done.contains(operation)) continue;
    if (!to_lower(record->target).contains(name)) continue;
    if (at <= after || (!before.empty() && at >= before)) continue;
    found.push_back(record_entry(*record, node));
  }
  return json::serialize(found);
}

api::HttpResponse AuditApi::handle(const api::HttpRequest& request, const Caller& caller,
                                   Deadline deadline) {
  TRY(const PageRequest page, PageRequest::of(request, kRecordsOnPage, kRecordsOnPageMax));
  const auto replies = peers_.ask(nodes_to_ask(view_), kAudit, request.query, caller,
                                  std::min(deadline, Deadline::in(trail_.clock(), kPeerTime)));
  std::vector<json::value> records;
  json::array silent;
  const auto add = [&](std::string_view text) {
    auto value = api::parse_json(text);
    if (!value || !value->is_array()) return false;
    for (json::value& record : value->get_array()) records.push_back(std::move(record));
    return true;
  };
  CHECK(add(select(request.query)));
  for (const auto& [node, reply] : replies) {
    if (!reply.body || !add(*reply.body)) silent.push_back(json::string(to_string(node)));
  }
  join_records(records);
  std::stable_sort(records.begin(), records.end(), [](const json::value& a, const json::value& b) {
    return text_of(a, "at") > text_of(b, "at");
  });
  records.resize(std::min(records.size(), page.limit));
  return json_answer(200, json::object{{"records", json::array(records.begin(), records.end())},
                                       {"silent", std::move(silent)}});
}

}  // namespace keelson::admin
