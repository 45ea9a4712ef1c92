// Tested by tests/core/events/events_test.cc.
#include "core/events/event_message.h"

#include <fmt/format.h>

#include "core/http/date.h"
#include "core/http/json.h"
#include "core/s3/wire/xml.h"

namespace keelson::api::events {

namespace {

constexpr std::string_view kHostId = "keelson";

// Encodes the key as an HTML form does, but keeps its slashes.
std::string form_encoded(std::string_view key) {
  std::string text = percent_encode(key, /*keep_slash=*/true);
  for (std::size_t at = text.find("%20"); at != std::string::npos; at = text.find("%20", at)) {
    text.replace(at, 3, "+");
  }
  return text;
}

std::string object_of(const s3::EventRecord& event, kv::Timestamp version) {
  std::string text = fmt::format(R"({{"key":"{}",)", form_encoded(event.key));
  if (!event.etag.empty()) text += fmt::format(R"("size":{},"eTag":"{}",)", event.size, event.etag);
  if (!event.version_id.empty()) text += fmt::format(R"("versionId":"{}",)", event.version_id);
  return text + fmt::format(R"("sequencer":"{:016X}"}})", version.value);
}

}  // namespace

std::string event_message(std::string_view region, std::string_view bucket,
                          const s3::EventRecord& event, kv::Timestamp version) {
  const std::string time = iso_date(kv::ms_of(version));
  if (event.name == s3::kTestEvent) {
    return fmt::format(R"({{"Service":"Amazon S3","Event":"{}","Time":"{}","Bucket":"{}",)"
                       R"("RequestId":"{}","HostId":"{}"}})",
                       event.name, time, bucket, event.request_id, kHostId);
  }
  const std::string subject = fmt::format(
      R"({{"s3SchemaVersion":"1.0","configurationId":{0},"bucket":{{"name":"{1}",)"
      R"("ownerIdentity":{{"principalId":"{2}"}},"arn":"arn:aws:s3:::{1}"}},"object":{3}}})",
      json_quote(event.rule), bucket, s3::kOwner, object_of(event, version));
  return fmt::format(
      R"({{"Records":[{{"eventVersion":"2.1","eventSource":"aws:s3","awsRegion":{},)"
      R"("eventTime":"{}","eventName":"{}","userIdentity":{{"principalId":{}}},)"
      R"("requestParameters":{{"sourceIPAddress":{}}},)"
      R"("responseElements":{{"x-amz-request-id":"{}","x-amz-id-2":"{}"}},"s3":{}}}]}})",
      json_quote(region), time, event.name.substr(event.name.find(':') + 1),
      json_quote(event.principal), json_quote(event.source_ip), event.request_id, kHostId, subject);
}

}  // namespace keelson::api::events
