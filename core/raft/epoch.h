// Epochs: how a group continues after it has lost its majority for good.
//
// A recovery ends the group's epoch and begins a later one from one state. The term and the log
// index both jump to the first number of the new epoch, far beyond any of the old one. Raft's own
// rules then do most of the work: the higher term deposes every old leader, and no old log matches
// the new one, so a snapshot overwrites each replica that did not begin it. One rule is added:
//
//   A replica whose log is of an earlier epoch than its term never stands for election.
//
// So a replica that has heard of the new epoch never again helps the old group: it refuses the old
// terms, and no old log can win a new one. core/recovery/recovery.h has the whole procedure.
#pragma once

#include "core/raft/types.h"

namespace keelson::raft {

// Is 0 for a group that was never recovered.
using Epoch = StrongInt<struct EpochTag>;

constexpr int kBitsInEpoch = 32;

constexpr Epoch epoch_of(Term term) {
  return Epoch(term.value >> kBitsInEpoch);
}
constexpr Term first_term_of(Epoch epoch) {
  return Term(epoch.value << kBitsInEpoch);
}
constexpr LogIndex first_index_of(Epoch epoch) {
  return LogIndex(epoch.value << kBitsInEpoch);
}

// True for the one entry whose index need not follow that of the entry before it.
inline bool begins_epoch(const Entry& entry) {
  const Epoch epoch = epoch_of(entry.term);
  return entry.kind == EntryKind::configuration && epoch != Epoch() &&
         entry.index == first_index_of(epoch);
}

// Returns an epoch that begins at least 2^41 entries after this term and this index, so that an old
// group which still runs cannot reach it. Machines whose numbers differ modulo 1024 never choose
// the same one.
Epoch epoch_after(Term term, LogIndex index, NodeId chooser);

}  // namespace keelson::raft
