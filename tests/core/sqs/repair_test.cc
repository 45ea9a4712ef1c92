// Queues after a part of the store has gone back in time.
#include "core/sqs/jobs/janitor.h"
#include "core/sqs/jobs/queue_repair.h"
#include "tests/core/aws/repair_fixture.h"
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api::sqs {
namespace {

using namespace std::chrono_literals;
using Findings = Recoveries::Findings;
using Bodies = std::vector<std::string>;

class QueueRepairTest : public SqsFixture, public testing::WithParamInterface<std::string> {
 protected:
  QueueRepairTest() {
    create(name_);
    add("one");
    first_ = recoveries_.note_moment();
  }

  Findings repair() {
    adapter_.context().store.forget(name_);
    adapter_.context().receivers.on_replaced();  // A recovery installs a new state.
    return recoveries_.repair([](RepairPass& pass) -> Result<void> {
      TRY(repair_queues(pass));
      return repair_messages(pass);
    });
  }

  void add(const std::string& body) {
    const std::string fifo = ",'MessageGroupId':'g','MessageDeduplicationId':'" + body + "'";
    EXPECT_NE(value_of(post(name_, body, Queue::is_fifo_name(name_) ? fifo : ""), "MessageId"), "");
  }
  Bodies drain(const std::string& name) {
    advance(1min);
    Bodies found;
    for (std::string answer; (answer = receive(name)).starts_with("{'Messages'");) {
      remove(name, value_of(answer, "ReceiptHandle"));
      found.push_back(value_of(answer, "Body"));
    }
    return found;
  }
  void set_timeout() {
    ask("SetQueueAttributes",
        "{'QueueUrl':'" + name_ + "','Attributes':{'VisibilityTimeout':'7'}}");
  }
  Queue queue() {
    const kv::VersionedValue& row = store_.values.at(queue_record_key(name_));
    return *Queue::decode(row.value, row.version);
  }
  std::size_t rows_in(const kv::KeyRange& range) {
    return static_cast<std::size_t>(std::ranges::count_if(
        store_.values, [&](const auto& row) { return range.contains(row.first); }));
  }

  const std::string name_ = GetParam();
  Recoveries recoveries_{store_, chance_};
  FakeLeadership leadership_;
  Janitor janitor_{adapter_.context(), leadership_};
  std::size_t first_ = 0;
};

TEST_P(QueueRepairTest, WhateverIsLostTheQueueWorksAndCanBeEmptied) {
  set_timeout();
  add("two");
  recoveries_.note_moment();
  remove(name_, value_of(receive(name_), "ReceiptHandle"));
  add("three");
  recoveries_.note_moment();
  const Queue last = queue();
  const std::set<Bytes> cuts{Recoveries::everything().from,
                             Recoveries::everything().to,
                             catalogue().from,
                             catalogue().to,
                             messages(last).from,
                             messages(last).to,
                             mark_key(last),
                             ordered_rows(last).from};
  Findings all;
  recoveries_.for_each_loss(cuts, [&] {
    all.merge(repair());
    // Messages that are kept without a record are reported by every pass.
    Findings again = repair();
    again.erase("record_lost " + to_hex(last.content));
    EXPECT_EQ(again, Findings());
    if (!store_.values.contains(queue_record_key(name_))) return;
    add("four");
    const std::size_t stored = rows_in(messages(last));
    EXPECT_EQ(drain(name_).size(), stored);
    EXPECT_EQ(rows_in(messages(last)) + rows_in(state_rows(last)), 0u);
  });
  for (const std::string code :
       {"messages_lost ", "messages_visible_again ", "record_restored ", "settings_restored "}) {
    EXPECT_TRUE(all.contains(code + name_)) << code;
  }
}

TEST_P(QueueRepairTest, ALostCatalogueCostsNoMessageAndNoSetting) {
  set_timeout();
  recoveries_.note_moment();
  for (const std::size_t moment : {std::size_t{0}, first_}) {
    recoveries_.lose(catalogue(), moment);
    EXPECT_EQ(repair(),
              Findings{(moment == 0 ? "record_restored " : "settings_restored ") + name_});
    EXPECT_EQ(queue().number("VisibilityTimeout"), 7);
    EXPECT_EQ(drain(name_), Bodies{"one"});
  }
}

// A move had copied the bodies of the shard, and not yet the states.
TEST_P(QueueRepairTest, AQueueInOneShardMayBeTornToo) {
  const kv::KeyRange states = state_rows(queue());
  recoveries_.was_moving = true;
  recoveries_.lose(ContentKeys::of(queue()).all(), first_);
  std::erase_if(store_.values, [&](const auto& row) { return states.contains(row.first); });
  EXPECT_EQ(repair(), Findings{"messages_visible_again " + name_});
  EXPECT_EQ(drain(name_), Bodies{"one"});
}

TEST_P(QueueRepairTest, APurgeThatEitherSideKnowsOfStands) {
  const kv::KeyRange purged = ContentKeys::of(queue()).all();
  ask("PurgeQueue", "{'QueueUrl':'" + name_ + "'}");
  add("two");
  recoveries_.note_moment();
  for (const kv::KeyRange& lost : {catalogue(), purged}) {
    recoveries_.lose(lost, first_);
    repair();
    EXPECT_EQ(drain(name_), Bodies{"two"});
    EXPECT_TRUE(on_fiber([&] { return janitor_.work_off().has_value(); }));
    EXPECT_EQ(rows_in(purged), 0u);
  }
}

TEST_P(QueueRepairTest, AQueueWhoseNameWasTakenMeanwhileGetsAnother) {
  recoveries_.lose(catalogue(), 0);
  create(name_);
  const Findings findings = repair();
  ASSERT_EQ(findings.size(), 1u);
  const std::string& finding = *findings.begin();
  ASSERT_TRUE(finding.starts_with("renamed " + name_ + " jobs-recovered-")) << finding;
  EXPECT_EQ(drain(name_), Bodies());
  EXPECT_EQ(drain(finding.substr(finding.rfind(' ') + 1)), Bodies{"one"});
}

TEST_P(QueueRepairTest, AQueueOfAnEarlierReleaseIsNamedAndKept) {
  const Queue old = queue();
  store_.values.erase(record_copy_key(old));
  recoveries_.note_moment();
  recoveries_.lose(catalogue(), 0);
  EXPECT_EQ(repair(), Findings{"record_lost " + to_hex(old.content)});
  EXPECT_EQ(rows_in(messages(old)), 1u);
}

INSTANTIATE_TEST_SUITE_P(Kinds, QueueRepairTest, testing::Values("jobs", "jobs.fifo"));

}  // namespace
}  // namespace keelson::api::sqs
