#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "core/http/xml.h"
#include "scenarios/node/oracles/stored_rows.h"
#include "scenarios/node/routines/routine.h"

namespace keelson::scenarios {

namespace {

// Puts, copies, reads and deletes objects of several chunks. An object's value is its ETag.
class ObjectRoutine : public Routine {
 public:
  explicit ObjectRoutine(const RoutineGround& ground)
      : Routine(ground, "objects", std::chrono::milliseconds(30)) {}

 private:
  static constexpr std::size_t kBuckets = std::size(kRoutineBuckets);
  static constexpr std::size_t kObjects = 3 * kBuckets;
  // This is well below the interval of the sweep, which would deliver without being woken.
  static constexpr Duration kEventBound = std::chrono::seconds(6);

  static std::string bucket_of(std::size_t object) { return kRoutineBuckets[object % kBuckets]; }
  static std::string path_of(std::size_t object) {
    return fmt::format("/{}/{}", bucket_of(object), object);
  }
  static std::string etag_in_event(const std::string& body) {
    return JsonText(body).text("/Records/0/s3/object/eTag");
  }

  bool set_up() override {
    const Bytes rule = fmt::format(
        "<NotificationConfiguration><QueueConfiguration><Queue>{}</Queue>"
        "<Event>s3:ObjectCreated:Put</Event></QueueConfiguration>"
        "</NotificationConfiguration>",
        queue_arn("events"));
    if (!create_queue("events")) return false;
    for (const std::string bucket : kRoutineBuckets) {
      const auto has_rule = [&] {
        const std::string target = "/" + bucket + "?notification";
        return s3({"GET", target}).response.body.find("<Queue>") != Bytes::npos ||
               s3({"PUT", target, {}, rule}).status == 200;
      };
      if (!create_bucket(bucket) || !await("no notification rule was set", has_rule)) return false;
    }
    const auto has_versions = [this] { return s3(set_versioning(bucket_of(0))).status == 200; };
    if (keeps_versions_ && !await("no bucket took versions", has_versions)) return false;
    events_.excuse([](TimeSpan) { return true; });  // A recovery may lose or repeat events.
    return !is_set_up() || read_all();  // New writes would hide what a loss has damaged.
  }

  void round() override {
    const std::size_t object = any_target();
    const std::size_t draw = choose(12);
    if (draw < 4) {
      const bool is_put = put(object);
      if (is_put && draw < 2) copy(object, any_target());
    } else if (draw < 6) {
      copy(choose(kObjects), object);
    } else if (draw < 9) {
      read(object);
    } else if (draw == 9) {
      write(object, "", {"DELETE", path_of(object)});
    } else if (draw == 10) {
      consume("events", events_, etag_in_event);
    } else {
      // This changes the bucket's record, of which other groups may have mirrors.
      s3({"PUT",
          "/" + bucket_of(object) + "?tagging",
          {},
          fmt::format(
              "<Tagging><TagSet><Tag><Key>n</Key><Value>{}</Value></Tag></TagSet></Tagging>",
              next_number())});
    }
  }

  // Most objects stay as a loss has left them, until they were read after the repair.
  std::size_t any_target() { return choose(is_undisturbed() ? kObjects : kBuckets); }

  Outcome write(std::size_t object, const std::string& value, const HttpRequest& request) {
    const std::size_t number = objects_[object].begin_write(value, now());
    const Outcome outcome = outcome_of(s3(request));
    objects_[object].end_write(number, outcome, now());
    return outcome;
  }
  static Outcome outcome_of(const S3Told& told) {
    return told.status / 100 == 4 ? Outcome::fail : told.outcome;
  }

  bool put(std::size_t object) {
    const std::string word = fmt::format("{} {};", kGarbage, next_number());
    Bytes body;
    while (body.size() < 100) body += word;
    const sim::TrueTime begun = now();
    const Outcome outcome = write(object, bare_etag(body), {"PUT", path_of(object), {}, body});
    events_.note_send(bare_etag(body), outcome, {begun, now()});
    return outcome == Outcome::ok;
  }

  void copy(std::size_t source, std::size_t target) {
    if (source == target) return;
    const sim::TrueTime begun = now();
    const std::size_t number = objects_[target].begin_write(std::nullopt, begun);
    const S3Told told = s3({"PUT", path_of(target), {{"x-amz-copy-source", path_of(source)}}});
    objects_[target].end_write(number, outcome_of(told), now());
    const auto result = api::parse_xml(told.response.body);
    if (outcome_of(told) != Outcome::ok || !result) return;
    const std::string etag(result->get("ETag").substr(1, 32));
    objects_[target].set_value(number, etag);
    objects_[source].note_read(etag, {begun, now()});
    ground_.report.reached("all protocols: an object was copied");
  }

  // Returns whether the object exists, or nothing without a whole answer.
  std::optional<bool> read(std::size_t object) {
    const sim::TrueTime begun = now();
    const S3Told told = s3({"GET", path_of(object)});
    if (told.status != 200 && !told.is_refusal(404, "NoSuchKey")) return std::nullopt;
    objects_[object].note_read(told.status == 200 ? bare_etag(told.response.body) : "",
                               {begun, now()});
    return told.status == 200;
  }

  bool audit() override {
    const auto are_listed = [this] {
      const Bytes list = s3({"GET", "/"}).response.body;
      return std::ranges::all_of(
          kRoutineBuckets, [&](const char* bucket) { return list.find(bucket) != Bytes::npos; });
    };
    if (!await("a bucket that serves was not listed", are_listed) || !read_all()) return false;
    if (!drain("events", events_, "an event did not arrive", etag_in_event)) return false;
    // The collector now takes bytes that other objects may still share.
    for (std::size_t object = 0; object < kBuckets; ++object) {
      if (!await("no object was put", [&] { return put(object); })) return false;
    }
    if (!drain("events", events_, "a new event did not arrive", etag_in_event, kEventBound)) {
      return false;
    }
    sleep_for(std::chrono::milliseconds(1200));
    return read_all() && std::ranges::all_of(kRoutineBuckets, [this](const char* bucket) {
             return await("a bucket was not emptied", [&] { return delete_objects(bucket); });
           });
  }

  bool read_all() {
    for (std::size_t object = 0; object < kObjects; ++object) {
      const auto is_as_listed = [&] {
        const auto keys = client().list_objects(bucket_of(object));
        return keys.is_done() &&
               read(object) == (std::ranges::count(keys.value, std::to_string(object)) > 0);
      };
      if (!await("an object was not read as it is listed", is_as_listed)) return false;
      const kv::KeyRange rows = keys_of(bucket_of(object));
      const bool has_versions = keeps_versions_ && bucket_of(object) == bucket_of(0);
      const bool is_torn = has_versions && ground_.loss.is_cut(rows) &&
                           ground_.loss.was_named(bucket_of(object), std::to_string(object));
      if (is_torn) ground_.report.reached("all protocols: a repair named a lost version");
      const auto wrong = objects_[object].check(ground_.loss.among(rows), is_torn);
      if (wrong) fail("object", path_of(object) + ": " + *wrong);
    }
    return !ground_.report.failed();
  }

  bool delete_objects(const std::string& bucket) {
    const S3Told told = s3({"GET", "/" + bucket + "?versions"});
    const auto page = api::parse_xml(told.response.body);
    const auto is_deleted = [&](const api::XmlElement& entry) {
      if (entry.name != "Version" && entry.name != "DeleteMarker") return true;
      const std::string target =
          fmt::format("/{}/{}?versionId={}", bucket, entry.get("Key"), entry.get("VersionId"));
      return (entry.name != "Version" || s3({"GET", target}).status == 200) &&
             s3({"DELETE", target}).status == 204;
    };
    return told.status == 200 && page && std::ranges::all_of(page->children, is_deleted);
  }

  const bool keeps_versions_ = choose(2) == 1;  // Only the first bucket does.
  std::map<std::size_t, RegisterHistory> objects_;
  DeliveryLedger events_;
};

// Each round fills a new prefix, and sets a rule whose date has passed. No day passes and no other
// rule follows until the prefix is empty, so one pass of the expirer must miss nothing.
class ExpiryRoutine : public Routine {
 public:
  explicit ExpiryRoutine(const RoutineGround& ground)
      : Routine(ground, "expiry", std::chrono::milliseconds(200)) {}

 private:
  static constexpr std::size_t kMoreThanAPage = 1010;

  bool set_up() override {
    if (!create_bucket("overdue")) return false;
    if (is_set_up() || choose(30) != 29) return true;
    ground_.report.reached("all protocols: more than a page of objects was due");
    fill(kMoreThanAPage);
    return true;
  }

  // Only acknowledged objects count, because others may be written after the pass.
  void fill(std::size_t count) {
    if (due_.empty()) prefix_ = fmt::format("round-{}-", next_number());
    for (std::size_t i = 0; i < count; ++i) {
      const std::string key = prefix_ + std::to_string(next_number());
      if (s3({"PUT", "/overdue/" + key, {}, "due"}).status == 200) due_.insert(key);
    }
  }

  void round() override {
    if (is_undisturbed()) fill(2 + choose(10));
    // The prefix without its last character is the nearest key that the rule does not cover.
    const std::string spared = "/overdue/" + prefix_.substr(0, prefix_.size() - 1);
    const auto is_put = [&] { return s3({"PUT", spared, {}, "spared"}).status == 200; };
    const auto is_spared = [&] { return s3({"GET", spared}).status == 200; };
    if (await("no object was put", is_put) &&
        await("due objects did not expire", [this] { return has_rule() && are_gone(); }) &&
        await("an object that no rule covers was not read", is_spared)) {
      ground_.report.reached("all protocols: objects expired");
    }
    due_.clear();
  }

  // A late request may have put an earlier rule back.
  bool has_rule() {
    const S3Told told = s3({"GET", "/overdue?lifecycle"});
    if (told.response.body.find(prefix_) != Bytes::npos) return true;
    if (told.status != 200 && told.status != 404) return false;
    s3({"PUT",
        "/overdue?lifecycle",
        {},
        fmt::format("<LifecycleConfiguration><Rule><Status>Enabled</Status><Prefix>{}</Prefix>"
                    "<Expiration><Date>2001-01-01T00:00:00Z</Date></Expiration></Rule>"
                    "</LifecycleConfiguration>",
                    prefix_)});
    return false;
  }

  bool are_gone() {
    const auto keys = client().list_objects("overdue", prefix_);
    if (!keys.is_done()) return false;
    const auto left = std::ranges::find_first_of(keys.value, due_);
    if (left != keys.value.end()) note_detail(*left + " is still listed");
    return left == keys.value.end();
  }

  bool audit() override { return true; }  // Each round has checked its objects.

  std::string prefix_;
  std::set<std::string> due_;
};

}  // namespace

std::unique_ptr<Routine> object_routine(const RoutineGround& ground) {
  return std::make_unique<ObjectRoutine>(ground);
}

std::unique_ptr<Routine> expiry_routine(const RoutineGround& ground) {
  return std::make_unique<ExpiryRoutine>(ground);
}

}  // namespace keelson::scenarios
