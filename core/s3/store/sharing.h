// Bodies that several objects and parts refer to: a copy within a bucket moves no bytes.
//
// A copy into another bucket gets its own bytes. Two buckets may be in different groups, now or
// after a move, and one must not lose objects with the other's group. Earlier releases shared
// across buckets, so stored pieces and owners may still name another bucket.
//
// Whoever may refer to a blob is named in its record, which is written anew with each of them. The
// janitor condemns a blob only on condition that its record is as it was judged: so it never
// takes one that somebody has come to refer to meanwhile.
#pragma once

#include <optional>
#include <string>

#include "core/s3/store/blobs.h"
#include "core/s3/store/call.h"
#include "core/s3/store/records.h"

namespace keelson::api::s3 {

// Octets of an object that was found. What it refers to outlives it.
struct ObjectOctets {
  const std::string& bucket;
  const ObjectRecord& object;
  ByteRange range;
};

// Whether they can be shared at all: octets of an object's record, or of thousands of pieces, and
// those in a cluster with nodes of an earlier release, are copied.
bool may_share(const Context& context, const ObjectOctets& octets);

// True if all of the object's bytes lie in this bucket.
bool lie_in(const ObjectOctets& octets, const std::string& bucket);

// What has to be committed so that the owner may refer to the octets. Suspends. Nothing if they are
// collected by now, or have too many owners. Errors: those of the store. REQUIRES: may_share().
Outcome<std::optional<StoredBody>> share_octets(const Context& context, const Call& call,
                                                const BlobOwner& owner, const ObjectOctets& octets);

}  // namespace keelson::api::s3
