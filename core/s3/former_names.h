// The names of the S3 adapter's types from before it had a namespace, for programs that use them.
// The headers that tools/package/install.cmake makes under their former names include this one.
#pragma once

#include "core/s3/jobs/janitor.h"
#include "core/s3/objects/deletes.h"
#include "core/s3/objects/form_post.h"
#include "core/s3/objects/long_answer.h"
#include "core/s3/objects/objects.h"
#include "core/s3/s3_adapter.h"
#include "core/s3/store/blobs.h"
#include "core/s3/wire/body.h"
#include "core/s3/wire/form.h"
#include "core/s3/wire/page.h"
#include "core/s3/wire/xml.h"

namespace keelson::api {

using namespace s3;
namespace s3_error = s3::error;

template <typename T>
using S3Result = s3::Outcome<T>;
using S3Acls = s3::Acls;
using S3Body = s3::Body;
using S3BodyRules = s3::BodyRules;
using S3BodySource = s3::CheckedSource;
using S3Buckets = s3::Buckets;
using S3Call = s3::Call;
using S3Checksum = s3::Checksum;
using S3Collector = s3::Janitor;
using S3CollectorCounts = s3::JanitorCounts;
using S3CollectorOptions = s3::JanitorOptions;
using S3Context = s3::Context;
using S3Copies = s3::Copies;
using S3Cors = s3::Cors;
using S3Error = s3::ErrorType;
using S3Form = s3::Form;
using S3Listing = s3::Listing;
using S3Multipart = s3::Multipart;
using S3Objects = s3::Objects;
using S3Operation = s3::Operation;
using S3Refusal = s3::Refusal;
using S3Request = s3::Request;
using S3Source = s3::OctetSource;
using S3Store = s3::BucketStore;
using S3Tags = s3::Tags;
using S3Work = s3::LongWork;

}  // namespace keelson::api
