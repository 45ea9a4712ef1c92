#include "admin/data/tables_api.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "admin/requests/base64url.h"
#include "core/dynamodb/store/table_keys.h"
#include "tests/admin/listener_under_test.h"

namespace keelson::admin {
namespace {

class TablesApiTest : public ListenerTest {
 protected:
  TablesApiTest() {
    keys.operators.clear();
    EXPECT_EQ(create("people"), "201 ");
  }
  std::string create(const std::string& name) {
    return outcome(ask("POST", "dynamo/tables",
                       R"({"table_name":")" + name +
                           R"(","partition_key":{"name":"id","type":"S"},)"
                           R"("sort_key":{"name":"year","type":"N"}})"));
  }
  static std::string item(const std::string& id, int year, const std::string& more = "") {
    return R"({"id":{"S":")" + id + R"("},"year":{"N":")" + std::to_string(year) + "\"}" + more +
           "}";
  }
  static std::string path_of(const std::string& id, int year) {
    return "dynamo/tables/people/items/" + base64url_encode(item(id, year));
  }
  std::string put(const std::string& id, int year) {
    return outcome(ask("PUT", path_of(id, year),
                       R"({"item":)" + item(id, year, R"(,"likes":{"L":[{"S":"tea"}]})") + "}"));
  }
};

TEST_F(TablesApiTest, TablesAreCreatedListedDescribedAndRemoved) {
  EXPECT_EQ(create("people"), "409 already_exists");
  EXPECT_EQ(create("x"), "400 invalid_request");  // Too short a name.
  EXPECT_EQ(ask("GET", "dynamo/tables").body, R"({"tables":["people"]})");
  const Json table = json_of(ask("GET", "dynamo/tables/people"));
  EXPECT_EQ(table.at("status"), "ACTIVE");
  EXPECT_EQ(boost::json::serialize(table.at("partition_key")), R"({"name":"id","type":"S"})");
  EXPECT_EQ(boost::json::serialize(table.at("sort_key")), R"({"name":"year","type":"N"})");
  EXPECT_EQ(ask("DELETE", "dynamo/tables/people").status, 204);
  EXPECT_EQ(outcome(ask("GET", "dynamo/tables/people")), "404 not_found");
  EXPECT_EQ(ask("GET", "dynamo/tables").body, R"({"tables":[]})");
}

TEST_F(TablesApiTest, BadCreationsAreNamed) {
  for (const auto& [body, message] : std::map<std::string, std::string>{
           {R"({"partition_key":{"name":"id","type":"S"}})", "table_name: is missing"},
           {R"({"table_name":"abc"})", "partition_key: must be"},
           {R"({"table_name":"abc","partition_key":{"name":"id","type":"X"}})", "partition_key"},
           {R"({"table_name":"abc","partition_key":{"name":"id","type":"S"},"sort_key":7})",
            "sort_key: must be"}}) {
    const api::HttpResponse response = ask("POST", "dynamo/tables", body);
    EXPECT_EQ(outcome(response), "400 invalid_body") << body;
    EXPECT_NE(response.body.find(message), std::string::npos) << response.body;
  }
}

TEST_F(TablesApiTest, TheListComesInPagesAndByPrefix) {
  for (const char* name : {"log-1", "log-2", "log-3", "zebra"}) EXPECT_EQ(create(name), "201 ");
  EXPECT_EQ(ask("GET", "dynamo/tables?prefix=log&limit=2").body,
            R"({"tables":["log-1","log-2"],"next_token":"log-2"})");
  EXPECT_EQ(ask("GET", "dynamo/tables?prefix=log&limit=2&next_token=log-2").body,
            R"({"tables":["log-3"]})");
  EXPECT_EQ(ask("GET", "dynamo/tables?prefix=nothing").body, R"({"tables":[]})");
}

TEST_F(TablesApiTest, ItemsAreWrittenReadBrowsedAndRemoved) {
  for (int year = 2001; year <= 2005; ++year) EXPECT_EQ(put("ann", year), "204 ");
  EXPECT_EQ(json_of(ask("GET", path_of("ann", 2003))).at("item"),
            boost::json::parse(item("ann", 2003, R"(,"likes":{"L":[{"S":"tea"}]})")));
  std::size_t seen = 0;
  std::string token;
  do {
    const Json page = json_of(ask("GET", "dynamo/tables/people/items?limit=2&next_token=" + token));
    for (const Json& each : page.at("items").as_array()) {
      // The id that a list gives is the path of its item.
      const auto id = boost::json::value_to<std::string>(each.at("id"));
      EXPECT_EQ(json_of(ask("GET", "dynamo/tables/people/items/" + id)).at("item"),
                each.at("item"));
      ++seen;
    }
    const Json* const next = page.as_object().if_contains("next_token");
    token = next == nullptr ? "" : boost::json::value_to<std::string>(*next);
  } while (!token.empty() && seen < 9);
  EXPECT_EQ(seen, 5u);
  EXPECT_EQ(ask("DELETE", path_of("ann", 2003)).status, 204);
  EXPECT_EQ(outcome(ask("GET", path_of("ann", 2003))), "404 not_found");
}

TEST_F(TablesApiTest, AnItemIsEditedHoweverDeepItIsNested) {
  std::string deep = R"({"S":"x"})";
  for (int level = 0; level < 30; ++level) deep = R"({"M":{"a":)" + deep + "}}";
  const std::string body = R"({"item":)" + item("ann", 2001, R"(,"deep":)" + deep) + "}";
  EXPECT_EQ(outcome(ask("PUT", path_of("ann", 2001), body)), "204 ");
  for (const std::string& endpoint :
       {std::string("dynamo/tables/people/items"), path_of("ann", 2001)}) {
    const api::HttpResponse read = ask("GET", endpoint);
    EXPECT_EQ(read.status, 200);
    EXPECT_NE(read.body.find(deep), std::string::npos) << endpoint;
  }
}

TEST_F(TablesApiTest, APageHasTwentyFiveItemsUnlessAskedForMore) {
  for (int year = 1; year <= 26; ++year) EXPECT_EQ(put("ann", year), "204 ");
  const auto items_on = [&](const std::string& page) {
    return json_of(ask("GET", "dynamo/tables/people/items" + page)).at("items").as_array().size();
  };
  EXPECT_EQ(items_on(""), 25u);
  EXPECT_EQ(items_on("?limit=100"), 26u);
}

TEST_F(TablesApiTest, AHundredThousandNamesAreFilteredAndPaged) {
  for (int i = 0; i < 100'000; ++i) {
    store.values[api::dynamodb::table_record_key(fmt::format("log-{:05}", i))] = {"", 1};
  }
  const Json first = json_of(ask("GET", "dynamo/tables"));
  EXPECT_EQ(first.at("tables").as_array().size(), 100u);
  EXPECT_EQ(first.at("next_token"), "log-00099");
  EXPECT_EQ(ask("GET", "dynamo/tables?prefix=log-4711").body,
            R"({"tables":["log-47110","log-47111","log-47112","log-47113","log-47114",)"
            R"("log-47115","log-47116","log-47117","log-47118","log-47119"]})");
}

TEST_F(TablesApiTest, AnItemIsNotWrittenUnderAnotherKey) {
  EXPECT_EQ(put("ann", 2001), "204 ");
  const api::HttpResponse refused =
      ask("PUT", path_of("ann", 2001), R"({"item":)" + item("ann", 2002) + "}");
  EXPECT_EQ(outcome(refused), "400 invalid_body");
  EXPECT_NE(refused.body.find("has another key than its path"), std::string::npos);
  EXPECT_EQ(json_of(ask("GET", "dynamo/tables/people/items")).at("items").as_array().size(), 1u);
  EXPECT_EQ(outcome(ask("PUT", path_of("ann", 2001), R"({"item":7})")), "400 invalid_body");
  EXPECT_EQ(outcome(ask("GET", "dynamo/tables/people/items/e30")), "400 invalid_path");
  EXPECT_EQ(outcome(ask("GET", "dynamo/tables/people/items?limit=101")), "400 invalid_request");
  EXPECT_EQ(outcome(ask("GET", "dynamo/tables/people/items?next_token=x")), "400 invalid_request");
}

TEST_F(TablesApiTest, AnItemIsWrittenOnlyOverWhatTheWriterHasSeen) {
  const auto body = [](const std::string& drink) {
    return R"({"item":)" + item("ann", 2001, R"(,"likes":{"S":")" + drink + "\"}") + "}";
  };
  const std::string path = path_of("ann", 2001);
  const auto send = [&](const std::string& method, const std::string& condition,
                        const std::string& value, const std::string& text) {
    return outcome(ask(method, path, text, {{condition, value}}));
  };
  EXPECT_EQ(send("PUT", "If-Match", "\"0\"", body("tea")), "412 precondition_failed");
  EXPECT_EQ(send("PUT", "If-None-Match", "*", body("tea")), "204 ");
  EXPECT_EQ(send("PUT", "If-None-Match", "*", body("milk")), "412 precondition_failed");
  const std::string seen(ask("GET", path).headers.get("ETag"));
  EXPECT_EQ(send("PUT", "If-Match", seen, body("coffee")), "204 ");
  EXPECT_EQ(send("PUT", "If-Match", seen, body("milk")), "412 precondition_failed");
  EXPECT_EQ(send("DELETE", "If-Match", seen, ""), "412 precondition_failed");
  EXPECT_EQ(send("DELETE", "If-None-Match", "*", ""), "400 invalid_request");
  EXPECT_EQ(send("PUT", "If-None-Match", seen, body("milk")), "400 invalid_request");
  EXPECT_NE(ask("GET", path).body.find("coffee"), std::string::npos);
  EXPECT_EQ(send("DELETE", "If-Match", std::string(ask("GET", path).headers.get("ETag")), ""),
            "204 ");
  EXPECT_EQ(outcome(ask("GET", path)), "404 not_found");
}

TEST_F(TablesApiTest, ATableThatCannotBeReadIsNotMissing) {
  EXPECT_EQ(put("ann", 2001), "204 ");
  EXPECT_EQ(outcome(ask("GET", "dynamo/tables/nobody")), "404 not_found");
  store.failure = Error{ErrorCode::unavailable, "no leader"};
  EXPECT_EQ(put("ann", 2001), "503 leader_unavailable");
  EXPECT_EQ(outcome(ask("GET", "dynamo/tables/people")), "503 leader_unavailable");
}

TEST_F(TablesApiTest, AQueryComesInPagesAndBadOnesAreRefused) {
  for (const int year : {1, 2}) EXPECT_EQ(put("ann", year), "204 ");
  EXPECT_EQ(put("bob", 3), "204 ");
  const std::string items = "dynamo/tables/people/items?";
  const std::string query = items + "limit=1&order=descending&key=id%3D:v&values=" +
                            api::percent_encode(R"({":v":{"S":"ann"}})");
  const Json first = json_of(ask("GET", query));
  const Json last =
      json_of(ask("GET", query + "&next_token=" + std::string(first.at("next_token").as_string())));
  EXPECT_EQ(first.at("items").at(0).at("item").at("year").at("N"), "2");
  EXPECT_EQ(last.at("items").at(0).at("item").at("year").at("N"), "1");
  EXPECT_FALSE(last.as_object().contains("next_token"));
  for (const char* bad : {"order=descending", "values=1", "index=none", "filter=(", "key=%FF"}) {
    EXPECT_EQ(outcome(ask("GET", items + bad)), "400 invalid_request") << bad;
  }
}

}  // namespace
}  // namespace keelson::admin
