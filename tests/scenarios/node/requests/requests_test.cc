// The model objects to each kind of wrong answer.
#include <gtest/gtest.h>

#include "scenarios/node/requests/prediction.h"

namespace keelson::scenarios::requests {
namespace {

TEST(Requests, DocumentsDifferInAnyLeafButNotInTheOrderOfMembersOrSets) {
  const char* const cases[][3] = {
      {R"({"a":1,"SS":["x","y"]})", R"({"SS":["y","x"],"a":1})", ""},
      {R"({"a":[1,2]})", R"({"a":[2,1]})", "/a/0 is '2', and should be '1'"},
      {"{}", R"({"a":[]})", "/a should be absent"},
      {"<r><a>(any)</a></r>", "<r><a><b>1</b></a></r>", ""},
      {"<r><a>(any)</a></r>", "<r/>", "/a is missing, and should be '(any)'"},
      {"<r><a>(any)</a></r>", "<r><a/><a/></r>", "/a#1 should be absent"},
      {"cat", "ca", "/ is 'ca', and should be 'cat'"}};
  for (const auto& [predicted, seen, words] : cases)
    EXPECT_EQ(difference(leaves_of(predicted), leaves_of(seen)), words);
}

TEST(Requests, ASessionThatHasEndedMustGetItsOwnError) {
  Account account;
  Caller session;
  session.end = account.now;
  const Request request;
  const Fields seen;
  const Prediction must(account, session, request, &seen);
  EXPECT_EQ(must.objection_to({.status = 400, .code = "ExpiredToken"}), "");
  EXPECT_NE(must.objection_to({.status = 400, .code = "InvalidToken"}), "");
  EXPECT_EQ(must.objection_to({.status = 200}), "the answer should be 400 ExpiredToken");
}

TEST(Requests, ARefusalNeedsItsCorsHeadersOnlyIfTheNodeCanReadTheRules) {
  Account account;
  const Caller root;
  const Request request;
  const Fields seen;
  Prediction must(account, root, request, &seen);
  must.headers["access-control-allow-origin"] = "*";
  must.refuse_if(true, "400 BadDigest");
  EXPECT_NE(must.objection_to({.status = 400, .code = "BadDigest"}), "");
  must.may_lack_cors_rules = true;
  EXPECT_EQ(must.objection_to({.status = 400, .code = "BadDigest"}), "");
  EXPECT_NE(must.objection_to({.status = 200}), "");
}

}  // namespace
}  // namespace keelson::scenarios::requests
