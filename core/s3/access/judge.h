// Whether a call may do what it asks for: what bears on it is read from the store, and
// core/access/decision.h decides.
//
// A PUT of a policy, an ACL or another setting binds every request that begins after its answer, on
// any node. So what is decided on is read after the request began, or comes from a cache and is
// confirmed by the request's own read or write (cached_rules.cc).
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>

#include "core/access/decision.h"
#include "core/base/immutable.h"
#include "core/s3/access/rights.h"
#include "core/s3/store/call.h"
#include "core/s3/store/versions.h"

namespace keelson::api::s3 {

class RuleCache;

// What bears on requests to a bucket, as it was at one moment.
class BucketRules {
 public:
  // Reads the bucket's record and policy, and the record of the object unless there is no key. A
  // bucket that does not exist has no rules. Suspends. Errors: those of the store.
  static Outcome<BucketRules> read(const Context& context, Deadline deadline,
                                   const ObjectName& name);

  // Returns only the bucket's part, for a cache. No ACL allows reading an object by these rules.
  BucketRules without_object() const;
  // Adds the object from its rows: the current one, and that of the version if one is named.
  Outcome<void> add_object(std::span<const std::optional<kv::VersionedValue>> rows,
                           const std::optional<VersionId>& version);

  // Checks the rights to the call's own bucket and object, as judge() describes.
  Outcome<void> check_call(const Context& context, const access::Identity& who, const Call& call,
                           access::Facts known = {});
  // Checks the rights to the source of a copy, whose rules these are. Errors: AccessDenied.
  Outcome<void> check_source(const access::Identity& who, const Call& call,
                             const ObjectName& source) const;
  // Errors: AccessDenied.
  Outcome<void> check(const access::Identity& who, const Call& call, const Right& right) const;
  // Checks the permissions that depend on the body, once the call has it. Errors: AccessDenied.
  Outcome<void> check_body(const access::Identity& who, const Call& call) const;

  // Removes from an answer what the caller may not know. A missing object is 403 instead of 404
  // unless the caller may list its key; the headers about locks and tags need permissions, too.
  Answer redact(const access::Identity& who, const Call& call, Answer answer) const;

  bool has_bucket() const { return static_cast<bool>(bucket_); }
  std::uint64_t record_version() const { return versions_.first; }
  bool has_denials() const { return policy_ && policy_->has_denials(); }
  // Whether a decision depends on the tags of the object.
  bool ask_for_tags(const access::Identity& who) const;
  // True if nothing that decides for this caller was written since `earlier` was read.
  bool are_as(const BucketRules& earlier, const access::Identity& who) const;

 private:
  friend Outcome<void> authorize_copy_source(const Context& context, const Call& call,
                                             const ObjectName& name, const ObjectRecord& source);
  bool ask_for(const access::Identity& who, access::KeyGroups groups) const;
  bool acl_allows(const Right& right) const;
  Outcome<void> check(const access::Identity& who, const Call& call, const Right& right,
                      const std::function<access::Facts()>& make_facts) const;
  Outcome<void> check_may_list(const access::Identity& who, const Call& call,
                               const ObjectName& name) const;

  Immutable<BucketRecord> bucket_;
  Immutable<ObjectRecord> object_;
  bool knows_object_ = true;
  std::optional<access::Policy> policy_;
  access::Facts known_facts_;  // These come from a form or an upload, and override the request's.
  std::string region_;         // Empty if the client chooses it.
  bool awaits_body_ = false;   // A policy asks about the body, so judge() has checked nothing yet.
  std::pair<std::uint64_t, std::uint64_t>
      versions_;  // The record's and the policy's rows have these.
  std::vector<std::uint64_t> object_versions_;
};

inline bool is_copy(Operation operation) {
  return operation == Operation::copy_object || operation == Operation::upload_part_copy;
}

// Checks all rights that the call needs, also those to the source of a copy. Errors: AccessDenied;
// NoSuchBucket for those who did not sign; those of the store. `known` are facts that the call
// does not show. The rules go into `cache`, if there is one.
// REQUIRES: check_body() follows if the operation's body is a document.
Outcome<BucketRules> judge(const Context& context, const access::Identity& who, const Call& call,
                           access::Facts known = {}, RuleCache* cache = nullptr);

// Checks the permissions to copy the tags of `source`, which is the record that is really copied.
// Suspends if there are tags to copy. Errors: AccessDenied; those of the store.
Outcome<void> authorize_copy_source(const Context& context, const Call& call,
                                    const ObjectName& name, const ObjectRecord& source);

}  // namespace keelson::api::s3
