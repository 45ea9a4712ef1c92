#include "core/sqs/store/queue_keys.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace keelson::api::sqs {
namespace {

Queue queue_called(const std::string& name, char content) {
  return {.name = name, .id = Bytes(16, 'i'), .content = Bytes(8, content)};
}

TEST(SqsQueueKeysTest, DueRowsAreInTheOrderOfTime) {
  const Queue queue = queue_called("jobs", 'c');
  const Bytes place(16, 'p');
  const kv::Timestamp times[] = {kv::Timestamp(), kv::Timestamp(255), kv::Timestamp(256),
                                 kv::timestamp_of(1'700'000'000'000)};
  std::vector<Bytes> keys;
  for (const kv::Timestamp due : times) {
    keys.push_back(due_key(queue, due, place));
    EXPECT_EQ(parse_due_key(keys.back()).due, due);
    EXPECT_EQ(parse_due_key(keys.back()).place, place);
    EXPECT_TRUE(due_rows(queue, due).contains(keys.back()));
    EXPECT_FALSE(due_rows(queue, due).contains(due_key(queue, due.next(), place)));
  }
  EXPECT_TRUE(std::is_sorted(keys.begin(), keys.end()));
}

TEST(SqsQueueKeysTest, WhatAQueueLeavesBehindIsAllOfItAndNothingElse) {
  const Queue queue = queue_called("jobs.fifo", 'c');
  const Queue recreated = queue_called("jobs.fifo", 'd');
  const kv::KeyRange left = content_left_behind(left_behind_key(queue));
  const auto keys_of = [](const Queue& its) {
    const Bytes group = digest_of_group("g");
    const Bytes place = numbered_place(group, kv::Timestamp(5), 9);
    return std::vector<Bytes>{mark_key(its),
                              message_key(its, place),
                              due_key(its, kv::Timestamp(5), group),
                              changed_visibility_key(its, place),
                              latest_receive_key(its, place),
                              ordered_key(its, place),
                              deduplication_key(its, "g", "1"),
                              attempt_key(its, "1")};
  };
  for (const Bytes& key : keys_of(queue)) {
    EXPECT_TRUE(left.contains(key));
    EXPECT_EQ(content_of_key(key), queue.content);
    EXPECT_FALSE(is_of_catalogue(key));
  }
  for (const Bytes& key : keys_of(recreated)) EXPECT_FALSE(left.contains(key));
  for (const Bytes& key : {queue_record_key("jobs"), left_behind_key(queue), move_task_key("t")}) {
    EXPECT_TRUE(is_of_catalogue(key) && catalogue().contains(key));
    EXPECT_EQ(content_of_key(key), "");
  }
}

}  // namespace
}  // namespace keelson::api::sqs
