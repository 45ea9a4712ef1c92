// Tested by tests/admin/heat_api_test.cc.
#include "admin/operations/heat_api.h"

#include <algorithm>
#include <boost/json.hpp>

#include "admin/requests/answers.h"
#include "admin/requests/json_body.h"
#include "admin/requests/key_text.h"
#include "core/date/dates.h"
#include "core/http/date.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

constexpr const char* kHeatOfOwners = "heat";
constexpr const char* kHeatOfKeys = "hot_keys";
constexpr Duration kHeatTime = std::chrono::seconds(2);
constexpr std::size_t kRangesShown = 50;
constexpr std::size_t kKeysShown = 100;
constexpr std::int64_t kMinuteMs = 60'000;

using OwnerKind = KeyOwner::Kind;

const char* word_of(OwnerKind kind) {
  return kind == OwnerKind::bucket ? "bucket" : kind == OwnerKind::table ? "table" : "queue";
}

json::value name_or_null(const std::string& name) {
  return name.empty() ? json::value() : json::value(name);
}

json::array node_list(const std::vector<NodeId>& nodes) {
  json::array names;
  for (const NodeId node : nodes) names.push_back(json::string(to_string(node)));
  return names;
}

// The numbers of an array of `size` of them; nothing: it is something else.
std::optional<std::vector<std::int64_t>> numbers_of(const json::value& value, std::size_t size) {
  const json::array* const array = value.if_array();
  if (array == nullptr || array->size() != size) return std::nullopt;
  std::vector<std::int64_t> numbers;
  for (const json::value& each : *array) {
    if (!each.is_int64() || each.get_int64() < 0) return std::nullopt;
    numbers.push_back(each.get_int64());
  }
  return numbers;
}

std::optional<Bytes> hex_key(const json::value& value) {
  if (!value.is_string()) return std::nullopt;
  auto key = parse_key_text({value.get_string().data(), value.get_string().size()});
  if (!key) return std::nullopt;
  return *std::move(key);
}

// A line of the matrix: the owners of one name, which a purge or another table may have made
// several.
struct HeatRow {
  std::vector<Heat> minutes;
  std::uint64_t asked = 0;

  void add(std::int64_t minute, const Heat& heat) {
    if (minute < 0 || minute >= KeyHeat::kMinutes) return;
    minutes[static_cast<std::size_t>(minute)] += heat;
    asked += heat.reads + heat.writes;
  }
};

json::object json_of_row(OwnerKind kind, const std::string& name, const HeatRow& row) {
  json::array reads;
  json::array writes;
  json::array bytes;
  for (const Heat& heat : row.minutes) {
    reads.push_back(heat.reads);
    writes.push_back(heat.writes);
    bytes.push_back(heat.bytes);
  }
  return {{"kind", word_of(kind)},
          {"name", name_or_null(name)},
          {"reads", std::move(reads)},
          {"writes", std::move(writes)},
          {"bytes", std::move(bytes)}};
}

}  // namespace

void HeatSum::add_owners(const KeyHeat& heat, std::int64_t minute) {
  for (const auto& [number, owner] : heat.owners()) {
    auto& minutes = owners[{owner.kind, owner.id}];
    for (std::int64_t each = minute - KeyHeat::kMinutes + 1; each <= minute; ++each) {
      const Heat counted = owner.in_minute(each);
      if (counted != Heat()) minutes[each] += counted;
    }
  }
}

void HeatSum::add_keys(const KeyHeat& heat) {
  for (const auto& [key, count] : heat.hot_keys()) keys[key] += count;
}

std::string HeatSum::encode() const {
  json::array all_owners;
  for (const auto& [owner, minutes] : owners) {
    json::array counted;
    for (const auto& [minute, heat] : minutes) {
      counted.push_back(json::array{minute, heat.reads, heat.writes, heat.bytes});
    }
    all_owners.push_back(json::array{static_cast<std::int64_t>(owner.first), key_text(owner.second),
                                     std::move(counted)});
  }
  json::array all_keys;
  for (const auto& [key, count] : keys) all_keys.push_back(json::array{key_text(key), count});
  return json::serialize(
      json::object{{"owners", std::move(all_owners)}, {"keys", std::move(all_keys)}});
}

bool HeatSum::add(std::string_view text) {
  const json::object said = parse_object(text).value_or(json::object());
  const json::value* const its_owners = said.if_contains("owners");
  const json::value* const its_keys = said.if_contains("keys");
  if (its_owners == nullptr || !its_owners->is_array() || its_keys == nullptr ||
      !its_keys->is_array()) {
    return false;
  }
  for (const json::value& each : its_owners->get_array()) {
    const json::array* const entry = each.if_array();
    if (entry == nullptr || entry->size() != 3 || !entry->at(0).is_int64()) continue;
    const std::int64_t kind = entry->at(0).get_int64();
    const auto id = hex_key(entry->at(1));
    const json::array* const minutes = entry->at(2).if_array();
    const bool is_known = kind > 0 && kind <= static_cast<std::int64_t>(OwnerKind::queue);
    if (!is_known || !id || minutes == nullptr) continue;
    auto& sum = owners[{static_cast<OwnerKind>(kind), *id}];
    for (const json::value& counted : *minutes) {
      const auto numbers = numbers_of(counted, 4);
      if (!numbers) continue;
      const auto at = [&numbers](std::size_t i) {
        return static_cast<std::uint64_t>((*numbers)[i]);
      };
      sum[numbers->front()] += Heat{.reads = at(1), .writes = at(2), .bytes = at(3)};
    }
  }
  for (const json::value& each : its_keys->get_array()) {
    const json::array* const entry = each.if_array();
    if (entry == nullptr || entry->size() != 2 || !entry->at(1).is_int64()) continue;
    const auto key = hex_key(entry->at(0));
    if (key && !known_part(*key).empty()) {
      keys[*key] += static_cast<std::uint64_t>(std::max<std::int64_t>(0, entry->at(1).get_int64()));
    }
  }
  return true;
}

HeatApi::HeatApi(const Clock& clock, const KeyHeat* heat, const ClusterView& view,
                 PeerQuestions& peers, kv::Store& store)
    : clock_(clock), heat_(heat), view_(view), peers_(peers), names_(clock, store) {
  peers.on(kHeatOfOwners, AdminRole::read_only,
           [this](const Caller&, std::string_view, Deadline) { return own_owners().encode(); });
  peers.on(kHeatOfKeys, AdminRole::full,
           [this](const Caller&, std::string_view, Deadline) { return own_keys().encode(); });
}

HeatSum HeatApi::own_owners() const {
  HeatSum own;
  if (heat_ != nullptr) own.add_owners(*heat_, date::to_show(clock_) / kMinuteMs);
  return own;
}

HeatSum HeatApi::own_keys() const {
  HeatSum own;
  if (heat_ != nullptr) own.add_keys(*heat_);
  return own;
}

std::vector<NodeId> HeatApi::add_others(const char* question, HeatSum& sum, const Caller& caller,
                                        Deadline deadline) {
  std::vector<NodeId> silent;
  const auto replies = peers_.ask(nodes_to_ask(view_), question, "", caller, deadline);
  for (const auto& [node, reply] : replies) {
    if (!reply.body || !sum.add(*reply.body)) silent.push_back(node);
  }
  return silent;
}

api::HttpResponse HeatApi::matrix(const Caller& caller, Deadline deadline) {
  deadline = std::min(deadline, Deadline::in(clock_, kHeatTime));
  HeatSum sum = own_owners();
  const std::vector<NodeId> silent = add_others(kHeatOfOwners, sum, caller, deadline);
  std::set<OwnerId> owners;
  for (const auto& [owner, counted] : sum.owners) owners.insert(owner);
  names_.look_up(owners, Deadline::in(clock_, kHeatTime));

  const std::int64_t first = date::to_show(clock_) / kMinuteMs - KeyHeat::kMinutes + 1;
  std::map<std::pair<OwnerKind, std::string>, HeatRow> rows;
  for (const auto& [owner, counted] : sum.owners) {
    HeatRow& row = rows[{owner.first, names_.name_of(owner)}];
    row.minutes.resize(static_cast<std::size_t>(KeyHeat::kMinutes));
    for (const auto& [minute, heat] : counted) row.add(minute - first, heat);
  }
  std::vector<std::pair<std::uint64_t, std::pair<OwnerKind, std::string>>> busiest;
  for (const auto& [name, row] : rows) {
    if (row.asked > 0) busiest.emplace_back(row.asked, name);
  }
  std::sort(busiest.rbegin(), busiest.rend());
  busiest.resize(std::min(busiest.size(), kRangesShown));
  json::array ranges;
  for (const auto& [asked, name] : busiest) {
    ranges.push_back(json_of_row(name.first, name.second, rows.at(name)));
  }
  json::array minutes;
  for (std::int64_t each = 0; each < KeyHeat::kMinutes; ++each) {
    minutes.push_back(json::string(api::iso_date((first + each) * kMinuteMs)));
  }
  return json_answer(200, json::object{{"minutes", std::move(minutes)},
                                       {"ranges", std::move(ranges)},
                                       {"silent", node_list(silent)}});
}

api::HttpResponse HeatApi::hot_keys(const Caller& caller, Deadline deadline) {
  deadline = std::min(deadline, Deadline::in(clock_, kHeatTime));
  HeatSum sum = own_keys();
  const std::vector<NodeId> silent = add_others(kHeatOfKeys, sum, caller, deadline);
  std::vector<std::pair<std::uint64_t, Bytes>> hottest;
  for (const auto& [key, count] : sum.keys) hottest.emplace_back(count, key);
  std::sort(hottest.rbegin(), hottest.rend());
  hottest.resize(std::min(hottest.size(), kKeysShown));
  const auto owner_id = [](BytesView key) {
    const KeyOwner owner = owner_of(key);
    return OwnerId(owner.kind, Bytes(owner.id));
  };
  std::set<OwnerId> owners;
  for (const auto& [count, key] : hottest) owners.insert(owner_id(key));
  names_.look_up(owners, Deadline::in(clock_, kHeatTime));
  json::array keys;
  for (const auto& [count, key] : hottest) {
    const OwnerId owner = owner_id(key);
    keys.push_back(json::object{{"kind", word_of(owner.first)},
                                {"name", name_or_null(names_.name_of(owner))},
                                {"key", names_.words_of(key)},
                                {"count", count}});
  }
  return json_answer(200, json::object{{"keys", std::move(keys)}, {"silent", node_list(silent)}});
}

}  // namespace keelson::admin
