// What a full disk takes: a table with every command, and the batches that users cause.
#include "core/kv/frees_space.h"

#include <gtest/gtest.h>

namespace keelson::kv {
namespace {

constexpr std::size_t kLarge = 100'000;

Mutation removal(Bytes key) {
  return {std::move(key), std::nullopt};
}
Prepare part_of(std::vector<Mutation> mutations, bool frees_space = false) {
  Prepare prepare;
  prepare.mutations = std::move(mutations);
  prepare.frees_space = frees_space;
  return prepare;
}
Mutation row(Bytes key, std::size_t size) {
  return {std::move(key), Bytes(size, 'x')};
}

TEST(FreesSpaceTest, WhatRemovesOrFollowsFromARemovalMayBeWrittenToAFullDisk) {
  struct Case {
    const char* what;
    Command command;
    bool frees;
  };
  const std::vector<Case> cases = {
      {"a small put", Batch{.mutations = {row("a", 1)}}, false},
      {"an empty batch", Batch{}, false},
      {"an object is deleted", Batch{.mutations = {removal("a")}}, true},
      {"a bucket is deleted", Batch{.mutations = {removal("a"), row("entry", 30)}}, true},
      {"a message is received", Batch{.mutations = {removal("due 1"), row("due 2", 60)}}, true},
      {"200 messages are received", Batch{.mutations = std::vector<Mutation>(200, removal("due"))},
       true},
      {"a large value replaces a small one", Batch{.mutations = {removal("a"), row("b", kLarge)}},
       false},
      {"a body is condemned", Batch{.mutations = {row("blob", 40), removal("none")}}, true},
      {"a part of a transaction that removes", part_of({removal("a")}), true},
      {"a part that notes what the others remove", part_of({row("note", 30)}, true), true},
      {"a part that writes", part_of({row("a", 30)}), false},
      {"a decision", Decide{}, true},
      {"the end of a transaction", Finish{}, true},
      {"a decision is forgotten", Forget{}, true},
      {"old versions are dropped", CollectGarbage{}, true},
      {"the ceiling of timestamps", RaiseCeiling{}, true},
      {"a change of the shard map", ChangeShards{}, true},
      {"a shard is fenced", FenceRange{}, true},
      {"a shard is copied", CopyRows{}, false},
      {"a shard arrives", ReceiveRows{}, false},
      {"a shard has arrived", OwnRange{}, true},
      {"a shard that has moved away is dropped", DropRange{}, true},
  };
  for (const Case& one : cases) EXPECT_EQ(frees_space(one.command), one.frees) << one.what;
}

TEST(FreesSpaceTest, WhatATransactionDoesIsKnownToEachOfItsLeaders) {
  for (const bool frees : {false, true}) {
    const auto prepare = decode_command(encode_command(part_of({}, frees)));
    EXPECT_EQ(std::get<Prepare>(prepare->command).frees_space, frees);
  }
}

}  // namespace
}  // namespace keelson::kv
