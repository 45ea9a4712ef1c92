// Tested by tests/core/s3/encryption_test.cc.
#include "core/s3/buckets/encryption.h"

#include <string>

#include "core/aws/encryption.h"

namespace keelson::api::s3 {

namespace {

bool begins_object(Operation operation) {
  return operation == Operation::put_object || operation == Operation::post_object ||
         operation == Operation::copy_object || operation == Operation::create_multipart_upload;
}

}  // namespace

Outcome<void> check_encryption(const Options& options, const HttpHeaders& headers,
                               const Request& request) {
  const bool for_object =
      begins_object(request.operation) && headers.find(kEncryptionHeader) != nullptr;
  const bool for_bucket = request.operation == Operation::put_bucket_setting &&
                          request.parameter("encryption") != nullptr;
  if (options.is_encrypted_at_rest || (!for_object && !for_bucket)) return {};
  return Refusal{error::not_implemented, std::string(kEncryptionNeedsDisks)};
}

void confirm_encryption(const Options& options, Operation operation, HttpHeaders& headers) {
  if (!options.is_encrypted_at_rest) return;
  const bool reads = operation == Operation::get_object || operation == Operation::head_object;
  const bool continues = operation == Operation::upload_part ||
                         operation == Operation::upload_part_copy ||
                         operation == Operation::complete_multipart_upload;
  if (begins_object(operation) || continues || reads) headers.set(kEncryptionHeader, "AES256");
}

}  // namespace keelson::api::s3
