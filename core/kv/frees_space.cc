// Tested by tests/core/kv/frees_space_test.cc.
#include "core/kv/frees_space.h"

#include <variant>

#include "core/kv/full_disk.h"

namespace keelson::kv {

namespace {

struct Judge {
  bool operator()(const Batch& batch) const { return kv::frees_space(batch); }
  bool operator()(const Prepare& prepare) const {
    SpaceBalance balance;
    balance.add(prepare.mutations);
    return prepare.frees_space || balance.frees_space();
  }
  bool operator()(const Decide&) const { return true; }
  bool operator()(const Finish&) const { return true; }
  bool operator()(const Forget&) const { return true; }
  bool operator()(const CollectGarbage&) const { return true; }
  bool operator()(const RaiseCeiling&) const { return true; }  // No entry has a stamp without it.
  // A shard that has moved is dropped where it came from, once these small steps are done.
  bool operator()(const ChangeShards&) const { return true; }
  bool operator()(const FenceRange&) const { return true; }
  bool operator()(const OwnRange&) const { return true; }
  bool operator()(const DropRange&) const { return true; }
  bool operator()(const ResetGroup&) const { return true; }
  bool operator()(const CopyRows&) const { return false; }
  bool operator()(const ReceiveRows&) const { return false; }
};

}  // namespace

void SpaceBalance::add(const std::vector<Mutation>& mutations) {
  for (const Mutation& mutation : mutations) {
    if (mutation.value) {
      written_bytes_ += mutation.value->size();
    } else {
      ++removed_;
    }
  }
}

bool SpaceBalance::frees_space() const {
  return removed_ > 0 && written_bytes_ <= removed_ * kNoteBytesMax;
}

bool frees_space(const Batch& batch) {
  SpaceBalance balance;
  balance.add(batch.mutations);
  return balance.frees_space();
}

bool frees_space(const Command& command) {
  return std::visit(Judge(), command);
}

}  // namespace keelson::kv
