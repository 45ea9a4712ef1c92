// Object lock: versions that nobody can remove before a date (retention), or while a hold is on.
// It guards one version: new ones, and delete markers on top of it, are always possible.
//
//   GOVERNANCE   whoever asks for it may shorten the retention, or remove the version
//   COMPLIANCE   nobody can; the date may only be moved further away
//
// Dates are compared with the time of the log (log_time.h), which is read before the version. What
// is done is on condition that the version's record is unchanged, so it is not before that time.
#pragma once

#include <cstdint>
#include <optional>

#include "core/s3/store/call.h"
#include "core/s3/store/records.h"

namespace keelson::api::s3 {

// The lock that the x-amz-object-lock-* headers of an upload ask for. Errors: InvalidArgument.
Outcome<std::optional<ObjectLock>> asked_lock(const HttpHeaders& headers);
// The same for a PUT, whose body must come with a digest then. Errors: InvalidRequest, too.
Outcome<std::optional<ObjectLock>> asked_lock_of_put(const HttpHeaders& headers);

// Gives a new version the lock that it asked for, or else the bucket's default. `settings` are
// those of the bucket, if it has versions. Suspends if it needs the time. Errors: InvalidRequest
// (the bucket has no locks), InvalidArgument (the date has passed); those of the store.
Outcome<void> lock_new_version(const Context& context, Deadline deadline,
                               const VersioningRecord& settings, std::optional<ObjectLock>& lock);

// Refuses a lock that lock_new_version() would refuse, before the client uploads the data. Suspends
// if there is a lock. REQUIRES: the bucket exists. Errors: those of lock_new_version().
Outcome<void> check_lock_early(const Context& context, const Call& call,
                               std::optional<ObjectLock> lock);

// Whether a version with this lock may be removed. `bypasses`: the client asks to remove it in
// spite of GOVERNANCE. Suspends if it needs the time. REQUIRES: it was read before, and is removed
// on condition that it is unchanged. Errors: AccessDenied; those of the store.
Outcome<void> check_removal(const Context& context, Deadline deadline,
                            const std::optional<ObjectLock>& lock, bool bypasses,
                            std::int64_t written_ms = 0);

// Reads the body of a PutObjectRetention or PutObjectLegalHold. Errors: MalformedXML.
Outcome<ObjectLock> lock_of_body(const Call& call);

// Whether the request has x-amz-bypass-governance-retention.
bool bypasses_governance(const HttpHeaders& headers);

void add_lock(const std::optional<ObjectLock>& lock, HttpHeaders& headers);

// All suspend, on the store only. Errors besides those of the store and of find_version(): of a
// bucket ObjectLockConfigurationNotFoundError, InvalidBucketState, InvalidRetentionPeriod,
// MalformedXML, OperationAborted, ServiceUnavailable; of an object NoSuchObjectLockConfiguration,
// InvalidRequest, AccessDenied, InvalidArgument, MalformedXML.
Answer get_object_lock_configuration(const Context& context, const Call& call);
Answer put_object_lock_configuration(const Context& context, const Call& call);
Answer get_object_retention(const Context& context, const Call& call);
Answer put_object_retention(const Context& context, const Call& call);
Answer get_object_legal_hold(const Context& context, const Call& call);
Answer put_object_legal_hold(const Context& context, const Call& call);

}  // namespace keelson::api::s3
