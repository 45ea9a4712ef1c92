// A DynamoDB listener without a network, over a store that is a map. Requests and answers are JSON
// with ' in the place of ".
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>

#include "core/dynamodb/dynamodb_adapter.h"
#include "tests/core/aws/adapter_fixture.h"

namespace keelson::api::dynamodb {

class DynamoDbFixture : public AdapterFixture {
 protected:
  static constexpr Duration kLimit = std::chrono::seconds(10);

  static HttpRequest request_for(const std::string& operation, const std::string& request,
                                 HttpHeaders headers = {}) {
    const bool is_for_streams = operation == "ListStreams" || operation == "DescribeStream" ||
                                operation == "GetShardIterator" || operation == "GetRecords";
    const std::string service = is_for_streams ? "DynamoDBStreams" : "DynamoDB";
    headers.add("X-Amz-Target", service + "_20120810." + operation);
    return make_request("POST", "/", std::move(headers), quoted(request));
  }
  HttpResponse send_to(DynamoDbAdapter& adapter, const HttpRequest& http) {
    return on_fiber([&] { return adapter.handle(http, Deadline::in(clock_, kLimit)); });
  }
  HttpResponse send(const std::string& operation, const std::string& request,
                    HttpHeaders headers = {}) {
    return send_to(adapter_, request_for(operation, request, std::move(headers)));
  }

  // The answer, or "ValidationException: why".
  std::string ask(const std::string& operation, const std::string& request,
                  HttpHeaders headers = {}) {
    const HttpResponse response = send(operation, request, std::move(headers));
    std::string body = response.body;
    std::replace(body.begin(), body.end(), '"', '\'');
    if (response.status == 200) return body;
    std::erase(body, '\\');  // Of quotation marks in the message.
    const std::size_t type = body.find('#') + 1;
    const std::size_t type_end = body.find('\'', type);
    const std::size_t message = body.find("essage':'") + 9;
    const std::size_t members = body.find("','", message);
    const std::size_t end = members == std::string::npos ? body.rfind('\'') : members;
    return body.substr(type, type_end - type) + ": " + body.substr(message, end - message);
  }

  // A table with a partition key "p", and a sort key "s" if `sort_type` is given ("S", "N", "B").
  void create(const std::string& name, const std::string& sort_type = "",
              const std::string& more = "") {
    const std::string sort = sort_type.empty() ? "" : ",{'AttributeName':'s','KeyType':'RANGE'}";
    const std::string type =
        sort_type.empty() ? "" : ",{'AttributeName':'s','AttributeType':'" + sort_type + "'}";
    const std::string answer =
        ask("CreateTable", "{'TableName':'" + name +
                               "','BillingMode':'PAY_PER_REQUEST','KeySchema':[{'AttributeName':"
                               "'p','KeyType':'HASH'}" +
                               sort +
                               "],'AttributeDefinitions':[{'AttributeName':'p',"
                               "'AttributeType':'S'}" +
                               type + more + "}");
    ASSERT_EQ(answer.substr(0, 19), "{'TableDescription'") << answer;
  }
  void create_simple(const std::string& name) { create(name, "", "]"); }
  void create_sorted(const std::string& name, const std::string& type = "S") {
    create(name, type, "]");
  }

  RememberingStore store_;
  DynamoDbAdapter adapter_{clock_, scheduler_, chance_, store_, nullptr, {}};
};

}  // namespace keelson::api::dynamodb
