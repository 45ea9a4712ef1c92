// Token rows: they recognize a repeated batch where a group's ring of tokens cannot
// (core/state/state_store.h).
//   * A shard that moves takes the recent tokens of its group along, as rows of the new group. The
//     ring does not say which keys a batch had, so all of them go.
//   * A batch over several groups writes its token's row in the same transaction, in the group of
//     its first key. That row moves with the key, too.
// Ordinary batches write these rows, and only leaders look at them, before they propose a batch.
// So replicas of all releases apply the same. Rows of kTokenRowLife ago are removed (resolver.h).
//
//   key   = kTokenRows name:16 [digest of the range:u64]    a row that has moved has the digest
//   value = applied:u8 failed_condition:u32 version:u64 time:u64 from to
//
// The batch had a key in the range. A time of 0 stands for the version of the row.
#pragma once
