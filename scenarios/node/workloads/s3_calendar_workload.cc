#include "scenarios/node/workloads/s3_calendar_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "core/digest/checksums.h"
#include "core/http/date.h"
#include "core/http/xml.h"
#include "core/s3/store/records.h"

namespace keelson::scenarios {

namespace {

constexpr const char* kRetainUntil = "x-amz-object-lock-retain-until-date";
constexpr const char* kBypassHeader = "x-amz-bypass-governance-retention";
constexpr const char* kOneDayByDefault =
    "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>"
    "<DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention>"
    "</Rule></ObjectLockConfiguration>";
constexpr const char* kExpireOldVersions =
    "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><NoncurrentVersionExpiration>"
    "<NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration></Rule>"
    "</LifecycleConfiguration>";

std::string start_of_day(std::int64_t day) {
  return api::iso_date(day * Calendar::kMsPerDay);
}

}  // namespace

bool S3LocksWorkload::prepare(Client& client) {
  for (const char* const bucket : {"/locked", "/locked-by-default"}) {
    (void)ask(client, {.method = "PUT",
                       .target = bucket,
                       .headers = {{"x-amz-bucket-object-lock-enabled", "true"}}});
  }
  return put(client, "/locked?lifecycle", kExpireOldVersions).outcome == Outcome::ok &&
         put(client, "/locked-by-default?object-lock", kOneDayByDefault).outcome == Outcome::ok;
}

void S3LocksWorkload::act(Client& client) {
  const std::uint64_t kind = client.chance.choose(12);
  if (kind < 3 || versions_.empty()) return upload(client);
  // All clients act on the same beat and prefer the newest version, so their requests race.
  constexpr Duration kBeat = std::chrono::milliseconds(60);
  client.env.scheduler.sleep_for(kBeat - Duration(world_.now().ns) % kBeat);
  const std::size_t any = client.chance.choose(versions_.size());
  Version& version = client.chance.chance(300'000) ? versions_[any] : versions_.back();
  if (kind < 7) {
    retain(client, version);
  } else if (kind < 11) {
    remove(client, version);
  } else {
    hold(client, version);
  }
  (void)read(client, version);
}

bool S3LocksWorkload::look_at_all(Client& client) {
  for (; read_at_last_ < versions_.size(); ++read_at_last_) {
    if (!read(client, versions_[read_at_last_])) return false;
  }
  // The episodes at rest set clocks themselves, so the calendar must have no step left to take
  // back.
  return !calendar_.has_wrong_clock();
}

void S3LocksWorkload::upload(Client& client) {
  Version version{.target = "/locked/key", .body = fmt::format("{:.<100}", ++uploads_)};
  std::vector<HttpField> headers = {{"Content-MD5", api::base64_encode(api::md5(version.body))}};
  const std::uint64_t kind = client.chance.choose(3);
  if (kind == 1) {
    version.locked_until = draw_day(client);
    headers.push_back({"x-amz-object-lock-mode", "COMPLIANCE"});
    headers.push_back({kRetainUntil, start_of_day(version.locked_until)});
  } else if (kind == 2) {
    version.target = "/locked-by-default/key";
    version.locked_until = calendar_.earliest_today(client.protocol.node) + 1;
  }
  const S3Told told =
      ask(client,
          {.method = "PUT", .target = version.target, .headers = headers, .body = version.body});
  if (told.outcome != Outcome::ok) return;
  version.target += "?versionId=" + told.header("x-amz-version-id");
  versions_.push_back(std::move(version));
}

void S3LocksWorkload::retain(Client& client, Version& version) {
  const std::int64_t day = draw_day(client);
  const S3Told told = ask(client, {.method = "PUT",
                                   .target = version.target + "&retention",
                                   .headers = {{kBypassHeader, "true"}},
                                   .body = "<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>" +
                                           start_of_day(day) + "</RetainUntilDate></Retention>"});
  if (told.status == 403) report_.reached("s3 locks: a shorter retention was refused");
  if (told.outcome == Outcome::ok) version.locked_until = std::max(version.locked_until, day);
  judge(version);
}

void S3LocksWorkload::hold(Client& client, Version& version) {
  const S3Told told =
      put(client, version.target + "&legal-hold", "<LegalHold><Status>ON</Status></LegalHold>");
  if (told.outcome == Outcome::ok) version.is_held = true;
  judge(version);
}

void S3LocksWorkload::remove(Client& client, Version& version) {
  const S3Told told = ask(
      client, {.method = "DELETE", .target = version.target, .headers = {{kBypassHeader, "true"}}});
  if (told.status == 403 && calendar_.has_wrong_clock()) {
    report_.reached("s3 locks: a lock held against a wrong clock");
  }
  if (told.outcome == Outcome::ok) note_gone(version);
}

bool S3LocksWorkload::read(Client& client, Version& version) {
  const std::int64_t promised = version.locked_until;
  const S3Told told = ask(client, {.target = version.target});
  if (told.status == 404) note_gone(version);
  if (told.outcome != Outcome::ok) return told.status == 404;
  if (told.response.body != version.body) {
    fail("s3 locks", "changed", version.target + " has another body");
  }
  const std::string until = told.header(kRetainUntil);
  if (api::parse_iso_date(until).value_or(0) < promised * Calendar::kMsPerDay) {
    fail("s3 locks", "shortened",
         fmt::format("{} was locked until {}, and now until \"{}\"", version.target,
                     start_of_day(promised), until));
  }
  return true;
}

void S3LocksWorkload::note_gone(Version& version) {
  if (!version.gone_on) version.gone_on = calendar_.today();
  if (version.locked_until > 0) report_.reached("s3 locks: a version went after its date");
  judge(version);
}

// A lock that was acknowledged came before the removal, in whichever order the answers arrived.
void S3LocksWorkload::judge(const Version& version) {
  if (!version.gone_on || (!version.is_held && *version.gone_on >= version.locked_until)) return;
  fail("s3 locks", "removed",
       fmt::format("{} was gone on day {}, but locked until day {}{}", version.target,
                   *version.gone_on, version.locked_until, version.is_held ? " and held" : ""));
}

std::int64_t S3LocksWorkload::draw_day(Client& client) const {
  return calendar_.today() + 1 + static_cast<std::int64_t>(client.chance.choose(6));
}

namespace {

// No rule ever covers the last one.
constexpr const char* kKeyPrefixes[] = {"logs/", "logs/a/", "logs/b/", "kept/"};

struct ListedKey {
  std::set<std::string, std::less<>> ids;
  std::size_t markers = 0;
  bool has_current = false;
};

std::map<std::string, ListedKey> listed_keys(const api::XmlElement& page) {
  std::map<std::string, ListedKey> keys;
  for (const api::XmlElement& entry : page.children) {
    ListedKey& key = keys[std::string(entry.get("Key"))];
    if (entry.name == "DeleteMarker") ++key.markers;
    if (entry.name != "Version") continue;
    key.ids.emplace(entry.get("VersionId"));
    if (entry.get("IsLatest") == "true") key.has_current = true;
  }
  return keys;
}

}  // namespace

std::string S3ExpiryWorkload::Rule::xml() const {
  const std::string kept =
      fmt::format("<NewerNoncurrentVersions>{}</NewerNoncurrentVersions>", versions_kept);
  return fmt::format(
      "<Status>Enabled</Status><Prefix>{0}</Prefix><Expiration><Days>{1}</Days></Expiration>"
      "<NoncurrentVersionExpiration><NoncurrentDays>{1}</NoncurrentDays>{2}"
      "</NoncurrentVersionExpiration>",
      prefix, days, versions_kept == 0 ? "" : kept);
}

bool S3ExpiryWorkload::prepare(Client& client) {
  (void)put(client, "/expiring", {});
  const S3Told told = ask(client, set_versioning("expiring"));
  return told.outcome == Outcome::ok && set_rule(client, {.prefix = "logs/", .days = 1});
}

void S3ExpiryWorkload::act(Client& client) {
  if (client.number != 1) {
    if (client.chance.chance(300'000)) write_key(client);
    return;
  }
  overwrite_held_key(client);
  if (!client.chance.chance(300'000)) return;
  constexpr std::int64_t kDays[] = {1, 1, 2, 30, 0};
  Rule rule{.prefix = kKeyPrefixes[client.chance.rarely(300'000, 3)]};
  rule.days = kDays[client.chance.choose(std::size(kDays))];
  rule.versions_kept = client.chance.choose(2);
  (void)set_rule(client, rule);
  (void)list(client);  // The former rule must leave alone whatever this still shows.
}

bool S3ExpiryWorkload::look_at_all(Client& client) {
  // This is more than a year, because a fast clock has dated some objects.
  constexpr std::int64_t kDaysUntilDue = 400;
  constexpr auto kTimeForLeap = std::chrono::seconds(6);
  if (calendar_.has_wrong_clock() || !list(client)) return false;
  if (!calendar_.days_pass()) return true;
  if (ending_ != Ending::not_begun && is_last_rule_replaced(client)) ending_ = Ending::not_begun;
  if (ending_ == Ending::not_begun) {
    if (!set_rule(client, last_rule())) return false;
    calendar_.pass_days(kDaysUntilDue);
    ending_ = Ending::objects_are_due;
    second_leap_at_ = world_.now() + kTimeForLeap;
  }
  // While the clocks differ by a minute, the node is in doubt, and a leap rightly does not age what
  // was written just before it. A doubt of a recovery's only voter may outlast several leaps.
  if (second_leap_at_ && world_.now() >= *second_leap_at_) {
    second_leap_at_.reset();
    if (calendar_.expects_only_voter()) second_leap_at_ = world_.now() + kTimeForLeap;
    calendar_.pass_days(kDaysUntilDue);
  }
  client.env.scheduler.sleep_for(std::chrono::milliseconds(200));
  for (const auto& [name, key] : keys_) {
    const bool is_gone = !key.has_marker && std::ranges::all_of(key.versions, &Version::is_gone);
    const bool is_done = ending_ == Ending::objects_are_due ? key.is_expired : is_gone;
    if (name.starts_with("logs/") && !is_done) return false;
  }
  if (ending_ == Ending::everything_is_due) return true;
  // A clock that is still fast has added up to 30 days to the dates of the delete markers.
  calendar_.pass_days(calendar_.expects_wrong_clocks() ? 32 : 2);
  ending_ = Ending::everything_is_due;
  second_leap_at_ = world_.now() + kTimeForLeap;
  return false;
}

bool S3ExpiryWorkload::set_rule(Client& client, const Rule& rule) {
  HttpRequest request{.method = rule.days == 0 ? "DELETE" : "PUT", .target = "/expiring?lifecycle"};
  if (rule.days > 0) {
    request.body =
        "<LifecycleConfiguration><Rule>" + rule.xml() + "</Rule></LifecycleConfiguration>";
  }
  rules_.begin_change(rule);
  const Outcome outcome = ask(client, request).outcome;
  rules_.end_change(outcome, world_.now());
  if (outcome == Outcome::unknown) open_changes_.push_back(rule);
  return outcome == Outcome::ok;
}

// A change without an answer may take effect after the last rule was set. Each can do so only once.
bool S3ExpiryWorkload::is_last_rule_replaced(Client& client) {
  if (open_changes_.empty()) return false;
  const S3Told told = ask(client, {.target = "/expiring?lifecycle"});
  if (told.outcome != Outcome::ok && told.status != 404) return false;
  // The node adds an ID at the beginning of the rule.
  const auto is_in_force = [&told](const Rule& rule) {
    return rule.days == 0 ? told.status == 404 : told.response.body.find(rule.xml()) != Bytes::npos;
  };
  const auto late = std::ranges::find_if(open_changes_, is_in_force);
  if (is_in_force(last_rule()) || late == open_changes_.end()) return false;
  open_changes_.erase(late);
  report_.reached("s3 expiry: a late change replaced the last rule");
  return true;
}

void S3ExpiryWorkload::write_key(Client& client) {
  // However long the run is, all versions must fit the one page that list() checks.
  constexpr std::size_t kKeysMax = 200;
  if (keys_begun_ >= kKeysMax) return;
  const char* const prefix = kKeyPrefixes[client.chance.choose(std::size(kKeyPrefixes))];
  const std::string name = fmt::format("{}{}", prefix, ++keys_begun_);
  write_versions(client, name, {}, 1 + client.chance.choose(3));
}

// Only the expirer changes a finished key. Its held batch must not hit the new version.
void S3ExpiryWorkload::overwrite_held_key(Client& client) {
  const std::size_t root = api::s3::object_record_prefix("expiring").size();
  for (const Bytes& row : holds_.keys()) {
    const std::string name = row.substr(std::min(root, row.size()));
    if (row != api::s3::object_record_key("expiring", name) || !keys_.contains(name)) continue;
    const Key old = keys_.extract(name).mapped();
    write_versions(client, name, {.older_versions = old.older_versions + old.versions.size()}, 1);
    report_.reached("s3 expiry: a key was overwritten while the expirer was held");
    client.env.scheduler.sleep_for(BatchHolds::kLongest);
    (void)list(client);
    return;
  }
}

void S3ExpiryWorkload::write_versions(Client& client, const std::string& name, Key key,
                                      std::uint64_t count) {
  for (std::uint64_t left = count; left > 0; --left) {
    Version version{{}, calendar_.earliest_today(client.protocol.node), world_.now()};
    const S3Told told = put(client, "/expiring/" + name, "x");
    if (told.outcome != Outcome::ok || is_stopping_) return;  // The key is not judged.
    version.id = told.header("x-amz-version-id");
    key.seen_current = version.seen;
    key.versions.push_back(std::move(version));
  }
  key.finished = world_.now();
  keys_.emplace(name, std::move(key));
}

bool S3ExpiryWorkload::list(Client& client) {
  const sim::TrueTime since = world_.now();
  const S3Told told = ask(client, {.target = "/expiring?versions"});
  const auto page = api::parse_xml(told.response.body);
  if (told.outcome != Outcome::ok || !page || page->get("IsTruncated") == "true") return false;
  std::map<std::string, ListedKey> listing = listed_keys(*page);
  for (auto& [name, key] : keys_) {
    if (key.finished >= since) continue;
    const ListedKey& listed = listing[name];
    key.has_marker = listed.markers > 0;
    if (listed.markers > key.versions.size() + key.older_versions) {
      fail("s3 expiry", "markers", name + " has a delete marker on a delete marker");
    }
    if (listed.has_current && key.is_expired) fail("s3 expiry", "back", name + " has come back");
    if (listed.has_current) {
      key.seen_current = since;
    } else {
      judge_current(name, key);
    }
    for (std::size_t i = 0; i < key.versions.size(); ++i) {
      if (listed.ids.contains(key.versions[i].id)) {
        key.versions[i].seen = since;
      } else {
        judge_removal(name, key, i);
      }
    }
  }
  return true;
}

void S3ExpiryWorkload::judge_current(const std::string& name, Key& key) {
  if (std::exchange(key.is_expired, true)) return;
  demand_rule(name, key.seen_current, key.versions.back().written_on, SIZE_MAX);
  if (!is_stopping_) report_.reached("s3 expiry: an object expired in the storm");
}

void S3ExpiryWorkload::judge_removal(const std::string& name, Key& key, std::size_t index) {
  Version& version = key.versions[index];
  if (std::exchange(version.is_gone, true)) return;
  // A rule's marker replaces a version at the second midnight at the earliest.
  std::int64_t replaced_on = calendar_.earliest_date(version.written_on + 2);
  for (std::size_t i = index + 1; i < key.versions.size(); ++i) {
    replaced_on = std::min(replaced_on, key.versions[i].written_on);
  }
  demand_rule(name, version.seen, replaced_on, key.versions.size() - 1 - index);
  if (!is_stopping_) report_.reached("s3 expiry: an old version went in the storm");
}

void S3ExpiryWorkload::demand_rule(const std::string& name, sim::TrueTime seen,
                                   std::int64_t counted_from, std::size_t newer) {
  const auto makes_due = [&](const Rule& rule) {
    return rule.days > 0 && name.starts_with(rule.prefix) && newer >= rule.versions_kept &&
           calendar_.today() > counted_from + rule.days;
  };
  if (rules_.any_since(seen, makes_due)) return;
  fail("s3 expiry", "not due",
       fmt::format("{} of {} went by day {}; counted from day {}, no rule in force made it due",
                   newer == SIZE_MAX ? "the current version" : "an old version", name,
                   calendar_.today(), counted_from));
}

}  // namespace keelson::scenarios
