// The mark of a background job's write. It replaces the first bytes of a random token or
// transaction id, so it needs no format of its own. A log then shows which writes no client has
// asked for (core/recovery/fork.h).
#pragma once

#include "core/base/bytes.h"

namespace keelson::kv {

inline constexpr BytesView kJobMark{"\0job", 4};

// An empty token asks for no protection, and stays empty.
inline void mark_as_job(Bytes& name) {
  if (name.size() > kJobMark.size()) name.replace(0, kJobMark.size(), kJobMark);
}

inline bool has_job_mark(BytesView name) {
  return name.starts_with(kJobMark);
}

// A new token or a transaction that carries out a job's batch keeps the mark.
inline Bytes marked_like(BytesView token, Bytes name) {
  if (has_job_mark(token)) mark_as_job(name);
  return name;
}

}  // namespace keelson::kv
