// Pages through objects, versions, uploads and buckets.
#include "core/http/http.h"
#include "scenarios/node/requests/s3.h"

namespace keelson::scenarios::requests {

namespace {

// Entries are listed by their names, and then by their ranks.
struct Entry {
  std::string name;
  std::string rank = "~";  // No rank is greater than this.
  std::string id = {};
  std::string element = "CommonPrefixes";
  std::string xml = {};
};

struct Listing {
  enum class Kind : std::uint8_t { objects, objects_v2, versions, uploads };

  Kind kind;
  std::string bucket;
  std::string prefix;
  std::string delimiter;
  std::string limit;
  std::string encoding;
  std::string fetches_owner = {};
  std::string start_after = {};
  Entry last = {};         // The page begins after it.
  std::string token = {};  // The continuation token, or the marker of a version or an upload.

  std::string encoded(const std::string& name) const {
    return encoding.empty() ? name : replaced(api::percent_encode(name, true), "%20", "+");
  }
};

std::string xml_of_listed(const Version& version) {
  return elements({{"ChecksumAlgorithm", version.checksum.algorithm},
                   {"ChecksumType", version.checksum.type},
                   {"StorageClass", storage_class_of(version)}});
}

std::map<std::string, Entry> all_entries(const Bucket& bucket, const Listing& listing) {
  using enum Listing::Kind;
  std::map<std::string, Entry> entries;
  const auto add_entry = [&](Entry entry) {
    if (!entry.name.starts_with(listing.prefix) || entry.name <= listing.start_after) return;
    const std::size_t at = listing.delimiter.empty()
                               ? Text::npos
                               : entry.name.find(listing.delimiter, listing.prefix.size());
    if (at != Text::npos) entry = {entry.name.substr(0, at + listing.delimiter.size())};
    entry.xml += element(at == Text::npos ? "Key" : "Prefix", listing.encoded(entry.name));
    entries[entry.name + '\0' + entry.rank] = entry;
  };
  if (listing.kind == uploads) {
    for (const auto& [id, upload] : bucket.uploads) {
      const std::string xml =
          elements({{"UploadId", id}, {"Initiator", kAny}, {"Owner", kAny}, {"Initiated", kAny}});
      if (upload.completion.empty())
        add_entry({upload.key, id, id, "Upload", xml + xml_of_listed(upload.object)});
    }
    return entries;
  }
  for (const auto& [key, its_versions] : bucket.objects) {
    for (const Version& each : its_versions) {
      const bool is_latest = &each == its_versions.data();
      std::string xml = elements(
          {{"LastModified", kAny},
           {"Owner", when(listing.kind != objects_v2 || listing.fetches_owner == "true", kAny)}});
      if (!each.is_marker)
        xml += xml_of_listed(each) +
               elements({{"ETag", each.etag}, {"Size", decimal(std::ssize(each.body))}});
      if (listing.kind == versions) {
        // All pages together call only one version of a key the latest.
        xml += elements(
            {{"VersionId", each.id}, {"IsLatest", boolean(is_latest && key != listing.last.name)}});
        add_entry({key, decimal(INT32_MAX - each.serial), each.id,
                   each.is_marker ? "DeleteMarker" : "Version", xml});
      } else if (is_latest && !each.is_marker) {
        add_entry({key, "~", "", "Contents", xml});
      }
    }
  }
  return entries;
}

// `next` is the last entry of a truncated page, and otherwise has no name.
std::string xml_of_page(const Listing& listing, std::string xml, std::int64_t count,
                        const Entry& next) {
  const bool has_uploads = listing.kind == Listing::Kind::uploads;
  const std::string marker = listing.encoded(listing.last.name);
  const std::string next_marker = listing.encoded(next.name);
  xml += element("Prefix", listing.encoded(listing.prefix));
  xml += elements({{has_uploads ? "Bucket" : "Name", listing.bucket},
                   {has_uploads ? "MaxUploads" : "MaxKeys", either(listing.limit, "1000")},
                   {"Delimiter", listing.encoded(listing.delimiter)},
                   {"EncodingType", listing.encoding},
                   {"IsTruncated", boolean(!next.name.empty())}});
  if (listing.kind == Listing::Kind::objects) {
    return element(
        "ListBucketResult",
        concat({xml, element("Marker", marker),
                elements({{"NextMarker", when(!listing.delimiter.empty(), next_marker)}})}));
  }
  if (listing.kind == Listing::Kind::objects_v2) {
    return element("ListBucketResult",
                   xml + elements({{"KeyCount", decimal(count)},
                                   {"StartAfter", listing.encoded(listing.start_after)},
                                   {"ContinuationToken", listing.token},
                                   {"NextContinuationToken", when(!next.name.empty(), kAny)}}));
  }
  const std::string id = has_uploads ? "UploadIdMarker" : "VersionIdMarker";
  return element(has_uploads ? "ListMultipartUploadsResult" : "ListVersionsResult",
                 concat({xml, element("KeyMarker", marker), element(id, listing.token),
                         elements({{"NextKeyMarker", next_marker},
                                   {"Next" + id, next.id == "null" ? kAny : next.id}})}));
}

// Returns the entry after which the next page begins. It has no name if there is no such page.
Entry predict_listing(Prediction& must, const Listing& listing, bool may_end_early) {
  constexpr Text kActions[] = {"ListBucket", "ListBucket", "ListBucketVersions",
                               "ListBucketMultipartUploads"};
  set(must.facts, {{"s3:prefix", listing.prefix},
                   {"s3:delimiter", listing.delimiter},
                   {"s3:max-keys", listing.limit}});
  const Bucket* const bucket =
      open_bucket(must, {listing.bucket}, kActions[static_cast<int>(listing.kind)]);
  if (bucket == nullptr) return {};
  const std::map<std::string, Entry> entries = all_entries(*bucket, listing);
  const bool is_cut = may_end_early && must.chosen("/IsTruncated") == "true";
  std::map<std::string, std::int64_t> counts;
  std::int64_t count = 0;
  Entry last;
  auto next = entries.upper_bound(listing.last.name + '\0' + listing.last.rank);
  for (; next != entries.end() && count < std::stoll(either(listing.limit, "1000"));
       ++next, ++count) {
    const std::string path = nth("/" + next->second.element, counts[next->second.element]++);
    if (is_cut && must.chosen(path + "/Key").empty() && must.chosen(path + "/Prefix").empty())
      break;
    last = next->second;
    must.body += element(last.element, last.xml);
  }
  if (next == entries.end() && !is_cut) last = {};
  must.body = xml_of_page(listing, must.body, count, last);
  return last;
}

Request request_of(Client& client, const Listing& listing) {
  using enum Listing::Kind;
  const Listing::Kind kind = listing.kind;
  Request request = s3_request(client, "GET", {listing.bucket},
                               kind == versions  ? "versions"
                               : kind == uploads ? "uploads"
                                                 : "");
  add(request.parameters, {{"prefix", listing.prefix},
                           {"delimiter", listing.delimiter},
                           {"encoding-type", listing.encoding},
                           {kind == uploads ? "max-uploads" : "max-keys", listing.limit}});
  if (kind == objects_v2) {
    add(request.parameters, {{"list-type", "2"},
                             {"start-after", listing.start_after},
                             {"continuation-token", listing.token},
                             {"fetch-owner", listing.fetches_owner}});
  } else {
    add(request.parameters,
        {{kind == objects ? "marker" : "key-marker", listing.last.name},
         {kind == uploads ? "upload-id-marker" : "version-id-marker", listing.token}});
  }
  return request;
}

void list_pages(Client& client) {
  constexpr int kPagesMax = 4;
  Dice& dice = client.dice();
  Listing listing{static_cast<Listing::Kind>(dice.number("0|1|2|2|3")),
                  draw_bucket(client),
                  dice.maybe(3, "a|a/|b|c d|z"),
                  dice.maybe(2, "/|/|a| d"),
                  dice.one_of("||0|1|1|2|3"),
                  dice.maybe(4, "url"),
                  dice.maybe(2, "true|false")};
  (listing.kind == Listing::Kind::objects_v2 ? listing.start_after : listing.last.name) =
      dice.maybe(3, "a|a/|a/1|aa|b|z");
  for (int page = 0; page < kPagesMax; ++page) {
    Entry last;
    // A page may end with a shard.
    const Model model = [&](Prediction& must) {
      last = predict_listing(must, listing, !client.is_calm() || client.do_shards_move());
    };
    if (!client.read(request_of(client, listing), model) || last.name.empty()) return;
    listing.last = last;
    listing.token =
        concat({client.seen("/NextContinuationToken"), client.seen("/NextVersionIdMarker"),
                client.seen("/NextUploadIdMarker")});
    if (is_among(last.element, "Contents|Version|DeleteMarker") && dice.one_in(6))
      delete_version(client, {listing.bucket, last.name, last.id});
  }
}

void list_buckets(Client& client) {
  const std::string limit = client.dice().maybe(2, "1|2");
  const std::string prefix = client.name(client.dice().maybe(4, "a|b"));
  std::string token;
  std::size_t listed = 0;
  do {
    Request request{.method = "GET"};
    add(request.parameters,
        {{"prefix", prefix}, {"max-buckets", limit}, {"continuation-token", token}});
    const std::size_t end = listed + std::stoul(either(limit, "9"));
    const bool is_listed = client.read(request, [&](Prediction& must) {
      if (must.refuse_unless_allowed("s3:ListAllMyBuckets", "arn:aws:s3:::*")) return;
      std::size_t count = 0;
      for (const auto& [name, bucket] : must.account.buckets) {
        if (!name.starts_with(prefix) || ++count <= listed || count > end) continue;
        must.body += element(
            "Bucket",
            elements({{"Name", name}, {"CreationDate", kAny}, {"BucketRegion", "us-east-1"}}));
      }
      must.body = element("ListAllMyBucketsResult",
                          element("Buckets", must.body) +
                              elements({{"Owner", kAny},
                                        {"Prefix", prefix},
                                        {"ContinuationToken", when(count > end, kAny)}}));
    });
    listed = end;
    token = when(is_listed, client.seen("/ContinuationToken"));
  } while (!token.empty());
}

constexpr Operation kListingOperations[] = {{list_pages, 16}, {list_buckets, 1}};

}  // namespace

Operations listing_operations() {
  return kListingOperations;
}

}  // namespace keelson::scenarios::requests
