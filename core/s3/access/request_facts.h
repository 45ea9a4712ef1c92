// What the conditions of a policy can ask about an S3 request. core/access/actions.h decides which
// of these facts an action has.
#pragma once

#include "core/access/caller.h"
#include "core/s3/store/call.h"

namespace keelson::api::s3 {

// True for the operations that follow CreateMultipartUpload. Their own headers have no effect.
bool continues_upload(Operation operation);

// Returns the facts in the headers and parameters, and in the body once the call has it. A
// malformed value is left out, because the operation refuses it.
access::Facts facts_of_request(const Call& call);

// Returns the facts that the parts of an upload take over from its start. Clients send these
// headers only once, and a policy that demands them must not refuse the parts.
access::Facts facts_of_upload(const UploadRecord& upload, std::int64_t now_ms);

// Returns the facts about the signature of a form upload. `date` is its field x-amz-date.
access::Facts facts_of_signed_form(std::string_view date, std::int64_t now_ms);

// True if the operation's body has tags or a lock that a policy may ask about.
bool has_facts_in_body(Operation operation);

}  // namespace keelson::api::s3
