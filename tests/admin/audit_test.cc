#include "admin/audit/audit_api.h"

#include <boost/json.hpp>

#include "admin/requests/base64url.h"
#include "tests/admin/listener_under_test.h"

namespace keelson::admin {
namespace {

using namespace std::chrono_literals;

class AuditTest : public ListenerTest {
 protected:
  AuditTest() { log_in("alice", "alice's secret"); }
  Json records(const std::string& query = "") {
    return json_of(ask("GET", "audit" + query)).at("records");
  }
};

TEST_F(AuditTest, EveryChangeIsThereTheNewestFirst) {
  clock.advance_to(clock.now() + 1s);
  EXPECT_EQ(ask("POST", "cluster/groups/g0/transfer", "{}").status, 200);
  Json found = records();
  ASSERT_EQ(found.as_array().size(), 2u);
  EXPECT_TRUE(found.at(0).as_object().erase("id"));
  EXPECT_EQ(boost::json::serialize(found.at(0)),
            R"({"at":"2023-11-14T22:13:21.000Z","node":"n2","who":"alice","role":"full",)"
            R"("method":"POST","path":"/admin/api/v1/cluster/groups/g0/transfer","status":200,)"
            R"("from":"10.0.0.9:1234","ms":0})");
  EXPECT_EQ(found.at(1).at("path"), "/admin/api/v1/auth/login");
}

TEST_F(AuditTest, EachRequestThatMayChangeSomethingLeavesOneRecord) {
  control.on_backup = [] {};
  cluster.now.groups.resize(1);
  struct Row {
    const char *method, *endpoint;
    int status;
    std::size_t records;
  };
  for (const Row& row :
       {Row{"POST", "cluster/groups/g0/transfer", 200, 1},
        Row{"POST", "cluster/groups/g0/snapshot", 200, 1},
        Row{"POST", "cluster/groups/g0/remove", 400, 1}, Row{"POST", "cluster/nothing", 404, 1},
        Row{"POST", "cluster/drain", 202, 1}, Row{"DELETE", "s3/buckets/photos", 404, 1},
        Row{"POST", "overview", 405, 1}, Row{"GET", "cluster/backup", 200, 1},
        Row{"GET", "cluster/groups/g0", 200, 0}, Row{"GET", "s3/buckets", 200, 0}}) {
    const std::size_t before = log.lines.size();
    EXPECT_EQ(ask(row.method, row.endpoint, *row.method == 'P' ? "{}" : "").status, row.status)
        << row.endpoint;
    EXPECT_EQ(log.lines.size() - before, row.records) << row.endpoint;
  }
}

TEST_F(AuditTest, RecordsAreFoundByWhoWhatAndWhen) {
  clock.advance_to(clock.now() + 10s);
  (void)ask("POST", "cluster/groups/g0/transfer", "{}");
  EXPECT_EQ(records("?who=alice").as_array().size(), 2u);
  EXPECT_EQ(records("?who=ali").as_array().size(), 0u);
  EXPECT_EQ(records("?operation=transfer").as_array().size(), 1u);
  EXPECT_EQ(records("?operation=POST").as_array().size(), 2u);
  EXPECT_EQ(records("?after=2023-11-14T22:13:25").as_array().size(), 1u);
  EXPECT_EQ(records("?before=2023-11-14T22:13:25").as_array().size(), 1u);
  EXPECT_EQ(records("?limit=1").as_array().size(), 1u);
  EXPECT_EQ(outcome(ask("GET", "audit?limit=0")), "400 invalid_request");
}

TEST_F(AuditTest, TheRecordsOfAllNodesAreOneList) {
  control.call_result = [](BytesView question) -> Result<Bytes> {
    EXPECT_NE(question.find(R"("ask":"audit")"), BytesView::npos);
    return Bytes(
        R"({"status":200,"body":"[{\"at\":\"2033\",\"node\":\"n1\"},{\"at\":\"1999\"}]"})");
  };
  const Json found = records();
  ASSERT_EQ(found.as_array().size(), 3u);
  EXPECT_EQ(found.at(0).at("node"), "n1");
  EXPECT_EQ(found.at(2).at("at"), "1999");
  control.call_result = nullptr;
  EXPECT_EQ(json_of(ask("GET", "audit")).at("silent"), boost::json::array{"n1"});
}

TEST_F(AuditTest, ANodeThatKnowsNoMembersYetNamesThePeersThatDidNotAnswer) {
  for (GroupStatus& group : cluster.now.groups) {
    group.members.clear();
    group.leader_id = NodeId(3);
  }
  cluster.node.known_peers = {NodeId(1)};
  EXPECT_EQ(json_of(ask("GET", "audit")).at("silent"), (boost::json::array{"n1", "n3"}));
}

TEST_F(AuditTest, NoNameMakesTwoRecordsOfOne) {
  const std::size_t before = log.lines.size();
  EXPECT_EQ(log_in("eve\r\nadmin: audit: operator by alice, POST /all", "x").status, 401);
  ASSERT_EQ(log.lines.size(), before + 1);
  EXPECT_EQ(log.lines.back(),
            "admin: audit: operator by eve??admin: audit: operator by alice, POST /all, "
            "POST /admin/api/v1/auth/login, status 401, 0 ms, from 10.0.0.9:1234, role none");
}

TEST_F(AuditTest, APathThatIsNoTextIsShownAsItCouldHaveBeenSent) {
  EXPECT_EQ(outcome(ask("DELETE", "s3/buckets/caf\xe9?x")), "400 invalid_request");
  const Json found = records("?operation=DELETE");
  ASSERT_EQ(found.as_array().size(), 1u);
  EXPECT_EQ(found.at(0).at("path"), "/admin/api/v1/s3/buckets/caf%E9");
}

TEST_F(AuditTest, OnlyTheLatestAreKept) {
  AuditTrail trail(clock, log);
  for (std::size_t i = 0; i < AuditTrail::kKept + 5; ++i)
    trail.add({.status = static_cast<int>(i)});
  EXPECT_EQ(trail.records().size(), AuditTrail::kKept);
  EXPECT_EQ(trail.records().front().status, 5);
}

TEST_F(AuditTest, RecordsNameTheirTargetAndAreFoundByIt) {
  struct Row {
    std::string method, endpoint, body, target;
  };
  const std::string item = base64url_encode(R"({"id":{"S":"ann"},"year":{"N":"7"}})");
  for (const Row& row : std::vector<Row>{
           {"POST", "s3/buckets", R"({"bucket_name":"pets"})", "pets"},
           {"DELETE", "s3/buckets/pets/objects/" + base64url_encode("a/Cat"), "", "pets/a/Cat"},
           {"DELETE", "s3/buckets/pets/objects/" + base64url_encode("\xff"), "", "pets/%FF"},
           {"POST", "s3/buckets/pets/deletions", R"({"objects":[{"key":"a"},{"key":"b"}]})",
            "pets/a, b"},
           {"DELETE", "dynamo/tables/people/items/" + item, "", "people/ann, 7"},
           {"DELETE", "sqs/queues/jobs/receipts/YQ", "", "jobs"},
           {"DELETE", "users/backup/policies/read", "", "backup/read"}}) {
    ask(row.method, row.endpoint, row.body);
    EXPECT_EQ(records().at(0).at("target"), row.target.c_str());
  }
  EXPECT_EQ(records("?name=cAT").as_array().size(), 1u);
  EXPECT_EQ(records("?name=pets").as_array().size(), 4u);
}

}  // namespace
}  // namespace keelson::admin
