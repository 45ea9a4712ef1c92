#include "scenarios/node/workloads/s3_versions_workload.h"

#include <fmt/format.h>

#include "core/http/http.h"
#include "core/http/xml.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

// One is a prefix of another: their versions must not mix.
constexpr const char* kVersionedKeys[] = {"a", "a/b", "c"};
constexpr std::size_t kBodyBytesMost = 300;

std::string target(const std::string& key, const std::string& query = {}) {
  return std::string("/") + S3VersionsWorkload::kBucket + "/" + key + query;
}

}  // namespace

S3VersionsWorkload::S3VersionsWorkload(sim::World& world, Report& report)
    : StagedWorkload(world,
                     {.clients = 3,
                      .interval = milliseconds(40),
                      .patience = milliseconds(2500),
                      .draws_only_at_work = true},
                     report, "versions", "v") {}

bool S3VersionsWorkload::set_up(Client& client) {
  const S3Told told = ask(client.protocol, {.method = "PUT", .target = std::string("/") + kBucket});
  const bool is_there = told.outcome == Outcome::ok;
  if (!is_there) client.env.scheduler.sleep_for(milliseconds(50));
  return is_there;
}

void S3VersionsWorkload::work(Client& client) {
  Protocol& protocol = client.protocol;
  const bool moves = client.chance.chance(200'000);
  if (moves) protocol.node = 1 + client.chance.choose(options_.nodes);
  // Versions are mostly on, and are switched on while others write.
  if (client.number == 1 && client.chance.chance(is_on_ ? 30'000 : 300'000)) {
    return switch_versions(protocol, !is_on_);
  }
  const std::string key = draw_key(protocol);
  // The newest version may be a delete marker. Its removal makes the next one current.
  if (const auto ids = history_.lasting(key, /*with_markers=*/true);
      !ids.empty() && races_.one_in(4)) {
    remove_version(protocol, key, ids.back());
    (void)read(protocol, key, {});
    return;
  }
  const std::uint64_t draw = client.chance.choose(10);
  if (draw < 3) return put(protocol);
  if (draw == 3) return remove(protocol);
  if (draw == 4) return restore(protocol);
  if (draw == 5) return remove_version(protocol);
  if (draw < 8) {
    (void)read(protocol, key, draw == 6 ? "" : "null");
  } else if (draw == 8) {
    (void)list(protocol, 1 + client.chance.choose(4));
  } else if (const auto ids = history_.lasting(key); !ids.empty()) {
    (void)read(protocol, key, ids[client.chance.choose(ids.size())]);
  }
}

bool S3VersionsWorkload::look_at_all(Client& client) {
  const VersionHistory::Moment since = history_.now();
  const auto versions = list(client.protocol, 3);
  if (!versions) return false;
  judge(history_.listed(*versions, since, /*is_quiet=*/true));
  for (const SeenVersion& seen : *versions) {
    if (seen.etag.empty()) continue;
    if (!try_each_node([&] { return read(client.protocol, seen.key, seen.id); })) return false;
  }
  for (const char* key : kVersionedKeys) {
    if (!read(client.protocol, key, {})) return false;
  }
  return true;
}

// --- operations ---

void S3VersionsWorkload::switch_versions(Protocol& client, bool on) {
  if (!on) history_.suspends();
  const S3Told told = ask(client, set_versioning(kBucket, on ? "Enabled" : "Suspended"));
  // A paused node may carry out this suspension after versions were switched on again.
  if (!on && told.outcome == Outcome::unknown) history_.may_suspend_late();
  is_on_ = on && told.outcome == Outcome::ok;
  if (!is_on_) return;
  history_.is_enabled();
  report_.reached("s3 versions: they were switched on");
}

void S3VersionsWorkload::has_written(std::size_t write, const S3Told& told,
                                     VersionHistory::Moment since) {
  const std::string id = told.header("x-amz-version-id");
  history_.has_put(write, told.outcome, id);  // First: it may reveal a late suspension.
  const bool must_have_id = told.outcome == Outcome::ok && history_.was_enabled(since);
  if (must_have_id && (id.empty() || id == "null")) judge("a write made no version of its own");
}

void S3VersionsWorkload::put(Protocol& client) {
  const std::string key = draw_key(client);
  Bytes body = fmt::format("b{}", next_body_++);
  body.resize(body.size() + client.chance.choose(kBodyBytesMost), '.');
  const VersionHistory::Moment since = history_.now();
  const std::size_t write = history_.put(key, bare_etag(body));
  has_written(write, ask(client, {.method = "PUT", .target = target(key), .body = body}), since);
}

void S3VersionsWorkload::remove(Protocol& client) {
  const std::string key = draw_key(client);
  const VersionHistory::Moment since = history_.now();
  const std::size_t write = history_.put(key, {});
  const S3Told told = ask(client, {.method = "DELETE", .target = target(key)});
  if (told.header("x-amz-delete-marker") == "true") {
    report_.reached("s3 versions: a delete marker was made");
  }
  has_written(write, told, since);
}

// Makes an old version the current one again, by a copy that shares its octets.
void S3VersionsWorkload::restore(Protocol& client) {
  const std::string key = draw_key(client);
  const auto ids = history_.lasting(key);
  if (ids.empty()) return;
  const std::string& id = ids[client.chance.choose(ids.size())];
  const std::string to = draw_key(client);
  const VersionHistory::Moment since = history_.now();
  const std::size_t write = history_.put(to, history_.etag_of(key, id));
  S3Told told = ask(client, {.method = "PUT",
                             .target = target(to),
                             .headers = {{"x-amz-copy-source", target(key, "?versionId=" + id)}}});
  // The head of the answer to a long copy is sent before there is a version.
  const bool is_long = told.outcome == Outcome::ok && told.header("ETag").empty() &&
                       told.header("x-amz-copy-source-version-id").empty();
  if (is_long) told.outcome = Outcome::unknown;
  has_written(write, told, since);
  if (told.outcome == Outcome::ok) report_.reached("s3 versions: an old one was copied");
}

void S3VersionsWorkload::remove_version(Protocol& client) {
  const std::string key = draw_key(client);
  std::vector<std::string> ids = history_.lasting(key);
  ids.emplace_back("null");
  remove_version(client, key, ids[client.chance.choose(ids.size())]);
}

void S3VersionsWorkload::remove_version(Protocol& client, const std::string& key,
                                        const std::string& id) {
  history_.removes(key, id);
  const S3Told told = ask(client, {.method = "DELETE", .target = target(key, "?versionId=" + id)});
  if (told.outcome != Outcome::ok) return;
  history_.has_removed(key, id);
  report_.reached("s3 versions: one was removed");
}

// The current object, or a version by its id. False if nobody answered.
bool S3VersionsWorkload::read(Protocol& client, const std::string& key, const std::string& id) {
  const VersionHistory::Moment since = history_.now();
  const S3Told told = ask(client, {.target = target(key, id.empty() ? "" : "?versionId=" + id)});
  const bool is_there = told.outcome == Outcome::ok;
  const bool is_marker = told.header("x-amz-delete-marker") == "true";
  if (!is_there && told.status != 404 && told.status != 405) return false;
  std::optional<SeenVersion> seen;
  if (is_there || is_marker) {
    seen = {.key = key,
            .id = told.header("x-amz-version-id"),
            .etag = unquoted_etag(told.header("ETag"))};
    if (seen->id.empty()) seen->id = "null";
  }
  if (is_there && bare_etag(told.response.body) != seen->etag) {
    judge(fmt::format("{}: the bytes of {} differ", key, seen->id));
  }
  if (id.empty()) {
    judge(history_.read_current(key, seen, since));
  } else {
    judge(history_.read_version(key, id, seen ? std::optional(seen->etag) : std::nullopt, since));
    if (is_there) report_.reached("s3 versions: one was read by its id");
  }
  return true;
}

// All versions, page by page. Nothing if a page was not answered.
std::optional<std::vector<SeenVersion>> S3VersionsWorkload::list(Protocol& client,
                                                                 std::size_t limit) {
  const VersionHistory::Moment since = history_.now();
  std::vector<SeenVersion> versions;
  std::string markers;
  while (true) {
    S3Told told;
    for (std::size_t node = 0; node < options_.nodes && told.outcome != Outcome::ok; ++node) {
      told = ask(client,
                 {.target = fmt::format("/{}?versions&max-keys={}{}", kBucket, limit, markers)});
    }
    const auto page = api::parse_xml(told.response.body);
    if (told.outcome != Outcome::ok || !page) return std::nullopt;
    for (const api::XmlElement& each : (*page).children) {
      if (each.name != "Version" && each.name != "DeleteMarker") continue;
      versions.push_back({.key = std::string(each.get("Key")),
                          .id = std::string(each.get("VersionId")),
                          .etag = unquoted_etag(each.get("ETag")),
                          .is_latest = each.get("IsLatest") == "true"});
    }
    if ((*page).get("IsTruncated") != "true") break;
    report_.reached("s3 versions: a listing went on");
    markers = fmt::format("&key-marker={}&version-id-marker={}",
                          api::percent_encode((*page).get("NextKeyMarker")),
                          (*page).get("NextVersionIdMarker"));
    // Scripts that empty a bucket remove the version behind which the next page begins.
    const bool ends_with_null = !is_stopping_ && versions.back().id == "null";
    if (ends_with_null && client.chance.chance(300'000)) {
      remove_version(client, versions.back().key, "null");
    }
    // The last look stays with a node that answers.
    if (!is_settling_) client.node = 1 + client.node % options_.nodes;
  }
  judge(history_.listed(versions, since, /*is_quiet=*/false));
  return versions;
}

S3Told S3VersionsWorkload::ask(Protocol& client, const HttpRequest& request) {
  return ask_s3({world_, report_, options_.nodes, options_.patience, /*are_requests_valid=*/true},
                client, request);
}

void S3VersionsWorkload::judge(const VersionHistory::Verdict& verdict) {
  if (verdict) fail("s3 versions", "history", *verdict);
}

std::string S3VersionsWorkload::draw_key(Protocol& client) {
  return kVersionedKeys[draw_key_number(client.chance, std::size(kVersionedKeys))];
}

}  // namespace keelson::scenarios
