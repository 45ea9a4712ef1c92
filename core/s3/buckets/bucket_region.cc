// Tested by tests/core/s3/bucket_region_test.cc.
#include "core/s3/buckets/bucket_region.h"

#include "core/aws/region.h"
#include "core/aws/service_of_request.h"
#include "core/s3/buckets/settings.h"

namespace keelson::api::s3 {

namespace {

constexpr std::string_view kLocationSetting = "location";

}  // namespace

Outcome<std::string> region_of_new_bucket(const Options& options, const HttpRequest& request,
                                          std::string_view constraint) {
  if (!options.follows_client_region) {
    if (constraint.empty() || constraint == options.region) return options.region;
    return Refusal{
        error::invalid_location,
        "The location constraint is not this endpoint's region, " + options.region + "."};
  }
  if (constraint.empty()) {
    const std::string region = signed_region(request);
    return region.empty() ? options.region : region;
  }
  if (!is_region_name(constraint)) return Refusal{error::invalid_location};
  return std::string(constraint == "EU" ? "eu-west-1" : constraint);  // S3's old name for it.
}

void store_region(const Options& options, const std::string& region, BucketRecord& record) {
  if (region != options.region) keep_setting(kLocationSetting, region, record);
}

std::optional<std::string> stored_region(const BucketRecord& record) {
  const std::string* const region = find_setting(record, kLocationSetting);
  return region == nullptr ? std::nullopt : std::optional(*region);
}

std::string region_of_bucket(const Options& options, const BucketRecord& record) {
  if (!options.follows_client_region) return options.region;
  return stored_region(record).value_or(options.region);
}

void add_bucket_region(const Context& context, const HttpRequest& request, Deadline deadline,
                       HttpResponse& refusal) {
  const bool is_read = request.method == "HEAD" || request.method == "GET";
  if (!is_read || (refusal.status != 400 && refusal.status != 403)) return;
  const auto resource = parse_resource(request, context.options.domains);
  if (!resource || resource->bucket.empty() || !resource->key.empty()) return;
  std::string region = context.options.region;
  if (context.options.follows_client_region) {
    const auto found = context.store.find_bucket(resource->bucket, deadline);
    if (found) region = region_of_bucket(context.options, found->record);
  }
  refusal.headers.set("x-amz-bucket-region", region);
}

}  // namespace keelson::api::s3
