// Tested by tests/real/aws_faults/test_faults.py.
#include "core/aws_faults/s3_faults.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "core/aws_faults/replies.h"
#include "core/aws_faults/resource_lists.h"
#include "core/base/check.h"
#include "core/digest/checksums.h"
#include "core/http/xml.h"
#include "core/s3/wire/page.h"
#include "core/s3/wire/xml.h"

namespace keelson::aws_faults {

namespace {

using api::XmlElement;
using api::s3::kS3Namespace;

// --- DeleteObjects ---

api::HttpRequest with_xml_body(api::HttpRequest request, const XmlElement& root) {
  request.body = document_of(root, kS3Namespace);
  remove_headers(request, {"content-md5", "x-amz-checksum-", "x-amz-sdk-checksum-"});
  request.headers.set("x-amz-content-sha256", "UNSIGNED-PAYLOAD");
  request.headers.add("Content-MD5", api::base64_encode(api::md5(request.body)));
  return request;
}

XmlElement failed_deletion(const XmlElement& object) {
  XmlElement error{"Error", "", {}};
  set_child(error, "Key", std::string(object.get("Key")));
  if (const XmlElement* const version = object.find("VersionId"))
    error.children.push_back(*version);
  set_child(error, "Code", "InternalError");
  set_child(error, "Message", std::string(kTryAgainMessage));
  return error;
}

bool has_bucket(const Upstream& node, api::HttpRequest request) {
  request.method = "HEAD";
  request.query.clear();
  request.body.clear();
  remove_headers(request, {"content-", "x-amz-"});
  return node.send(request).status == 200;
}

api::HttpResponse delete_objects(Exchange& exchange, const Upstream& node) {
  constexpr std::size_t kKeysMax = 1000;
  const Call& call = exchange.call;
  const auto asked = api::parse_xml(call.http.body);
  const auto count = static_cast<std::size_t>(
      asked ? std::ranges::count(asked->children, "Object", &XmlElement::name) : 0);
  auto dice = count > 0 && count <= kKeysMax ? exchange.draw(Fault::partial_batch) : std::nullopt;
  if (!dice || !has_bucket(node, call.http)) return node.send(call.http);
  const std::vector<bool> fails = dice->pick(count, count, /*only_last=*/false);
  XmlElement rest{asked->name, "", {}};
  std::vector<XmlElement> errors;
  std::size_t position = 0;
  for (const XmlElement& child : asked->children) {
    if (child.name == "Object" && fails[position++]) {
      errors.push_back(failed_deletion(child));
    } else {
      rest.children.push_back(child);
    }
  }
  CHECK(!errors.empty());
  api::HttpResponse reply{.headers = {{"Content-Type", "application/xml"}},
                          .body = "<DeleteResult/>"};
  if (errors.size() < count) reply = node.send(with_xml_body(call.http, rest));
  auto result = api::parse_xml(reply.body);
  if (reply.status != 200 || !result) return reply;
  exchange.strike(Fault::partial_batch,
                  say_share(errors.size(), count) + " keys were not deleted, such as " +
                      std::string(errors[0].get("Key")) + "; the reply is a 200 that lists errors");
  result->children.insert(result->children.end(), errors.begin(), errors.end());
  reply.body = document_of(*result, kS3Namespace);
  return reply;
}

// --- listings ---

struct Listing {
  std::string_view operation;
  const char* limit_parameter;
  const char* limit_element;
};
constexpr Listing kListings[] = {{"ListObjects", "max-keys", "MaxKeys"},
                                 {"ListObjectsV2", "max-keys", "MaxKeys"},
                                 {"ListObjectVersions", "max-keys", "MaxKeys"},
                                 {"ListMultipartUploads", "max-uploads", "MaxUploads"},
                                 {"ListParts", "max-parts", "MaxParts"}};

bool is_listed_entry(const XmlElement& element) {
  constexpr std::string_view kNames[] = {"CommonPrefixes", "Contents", "DeleteMarker",
                                         "Part",           "Upload",   "Version"};
  return std::ranges::count(kNames, std::string_view(element.name)) > 0;
}

std::string name_of_only_entry(const XmlElement& page) {
  const auto entry = std::ranges::find_if(page.children, is_listed_entry);
  if (entry == page.children.end()) return "";
  std::string name(entry->get(entry->name == "Contents" ? "Key" : "Prefix"));
  if (page.get("EncodingType") != "url") return name;
  std::ranges::replace(name, '+', ' ');
  return api::percent_decode(name).value_or("");
}

// Returns false if the page cannot be made empty.
bool make_page_empty(const Call& call, const Dice& dice, XmlElement& page) {
  std::string next = name_of_only_entry(page);
  if (next.empty() || (page.find("CommonPrefixes") != nullptr && !dice.is_extended())) return false;
  const std::string_view given = call.parameter("continuation-token");
  if (given.empty()) {
    // A common prefix can begin before the key that the listing starts after.
    next = std::max(next, api::s3::behind(call.parameter("start-after")));
  } else if (const auto from = api::s3::next_of_token(given); !from || next <= *from) {
    return false;  // The SDKs' paginators refuse a repeated token.
  }
  const std::string token = api::s3::page_token(next);
  std::erase_if(page.children, is_listed_entry);
  set_child(page, "KeyCount", "0");
  set_child(page, "IsTruncated", "true");
  set_child(page, "NextContinuationToken", token);
  return true;
}

api::HttpResponse list_entries(Exchange& exchange, const Upstream& node, const Listing& listing) {
  const Call& call = exchange.call;
  api::HttpResponse full = node.send(call.http);
  if (full.status != 200 || !exchange.may_meet(Fault::short_page)) return full;
  const auto whole = api::parse_xml(full.body);
  const auto count =
      static_cast<std::size_t>(whole ? std::ranges::count_if(whole->children, is_listed_entry) : 0);
  const std::size_t least = call.is("ListObjectsV2") ? 0 : 1;
  auto dice = count > least ? exchange.draw(Fault::short_page) : std::nullopt;
  if (!dice) return full;
  const std::size_t wanted = dice->fewer(least, count);
  std::vector<api::QueryParameter> parameters = call.parameters;
  std::erase_if(parameters, [&](const auto& each) { return each.name == listing.limit_parameter; });
  parameters.push_back(
      {listing.limit_parameter, std::to_string(std::max<std::size_t>(wanted, 1)), true});
  api::HttpRequest request = call.http;
  request.query = encode_parameters(parameters);
  api::HttpResponse reply = node.send(request);
  auto page = api::parse_xml(reply.body);
  if (reply.status != 200 || !page) return full;
  const std::size_t given = wanted == 0 && !make_page_empty(call, *dice, *page) ? 1 : wanted;
  if (page->get("IsTruncated") != "true") return full;
  set_child(*page, listing.limit_element, std::string(whole->get(listing.limit_element)));
  reply.body = document_of(*page, kS3Namespace);
  exchange.strike(Fault::short_page,
                  "the page has " + say_share(given, count) + " entries, and IsTruncated is true");
  return reply;
}

// --- GetObject ---

class InterruptedBody : public api::BodySource {
 public:
  // `interrupt` runs after `sent` bytes. If it fails, the rest is never sent.
  InterruptedBody(const Bytes& body, std::size_t sent, std::function<Result<void>()> interrupt)
      : interrupt_(std::move(interrupt)),
        size_(body.size()),
        part_(body.substr(0, sent)),
        rest_(body.substr(sent)) {}

  std::optional<std::uint64_t> size() const override { return size_; }
  Result<Bytes> next(Deadline) override {
    if (!part_.empty()) return std::exchange(part_, {});
    if (!rest_.empty()) TRY(interrupt_());
    return std::exchange(rest_, {});
  }

 private:
  const std::function<Result<void>()> interrupt_;
  const std::uint64_t size_;
  Bytes part_;
  Bytes rest_;
};

std::size_t draw_bytes_sent(Dice& dice, std::size_t size) {
  constexpr std::size_t kEighthsSent[] = {4, 0, 1, 7};
  return size * kEighthsSent[dice.roll(std::size(kEighthsSent))] / 8;
}

void stall_body(Exchange& exchange, const Delays& delays, api::HttpResponse& reply) {
  constexpr int kSeconds[] = {10, 3, 30, 55};
  auto dice = exchange.draw(Fault::stalled_body);
  if (!dice) return;
  const std::size_t sent = draw_bytes_sent(*dice, reply.body.size());
  const auto pause = std::min<Duration>(
      std::chrono::seconds(kSeconds[dice->roll(std::size(kSeconds))]), delays.longest);
  exchange.strike(Fault::stalled_body, "the download stalls for " + say_delay(pause) + " after " +
                                           say_share(sent, reply.body.size()) + " bytes");
  const auto stall = [&delays, pause]() -> Result<void> {
    delays.wait(pause);
    return {};
  };
  reply.source = std::make_unique<InterruptedBody>(std::exchange(reply.body, {}), sent, stall);
}

api::HttpResponse get_object(Exchange& exchange, const Upstream& node, Scheduler& scheduler,
                             const Delays& delays) {
  api::HttpResponse reply = node.send(exchange.call.http);
  const std::size_t size = reply.body.size();
  if (reply.status >= 300 || size == 0) return reply;
  auto dice = exchange.draw(Fault::cut_body);
  if (!dice) {
    stall_body(exchange, delays, reply);
    return reply;
  }
  const std::size_t sent = draw_bytes_sent(*dice, size);
  // Only a client that counts the bytes notices a connection that is closed cleanly.
  const bool is_reset = dice->roll(3) == 1;
  exchange.strike(Fault::cut_body, std::string("the connection was ") +
                                       (is_reset ? "reset" : "closed") + " after " +
                                       say_share(sent, size) + " bytes");
  const auto cut = [&scheduler, &connection = exchange.connection, is_reset]() -> Result<void> {
    if (!is_reset) connection.shutdown_write();  // The client sees this end before any reset.
    // A reset discards what the client has not read yet.
    scheduler.sleep_for(std::chrono::milliseconds(50));
    return Error{ErrorCode::connection_lost, "the body is cut"};
  };
  reply.source = std::make_unique<InterruptedBody>(std::exchange(reply.body, {}), sent, cut);
  return reply;
}

}  // namespace

api::HttpResponse perform_s3(Exchange& exchange, const Upstream& node, Scheduler& scheduler,
                             const Delays& delays) {
  const Call& call = exchange.call;
  const bool is_copy = call.is("CopyObject") || call.is("UploadPartCopy");
  if ((is_copy || call.is("CompleteMultipartUpload")) && exchange.draw(Fault::error_in_200)) {
    exchange.strike(Fault::error_in_200,
                    is_copy ? "an error inside a 200; nothing was copied"
                            : "an error inside a 200; the upload was not completed");
    return error_reply(call, 200, "InternalError", kTryAgainMessage);
  }
  if (call.is("DeleteObjects")) return delete_objects(exchange, node);
  if (call.is("GetObject")) return get_object(exchange, node, scheduler, delays);
  if (call.is("ListBuckets")) return list_resources(exchange, node);
  for (const Listing& listing : kListings) {
    if (call.is(listing.operation)) return list_entries(exchange, node, listing);
  }
  return node.send(call.http);
}

}  // namespace keelson::aws_faults
