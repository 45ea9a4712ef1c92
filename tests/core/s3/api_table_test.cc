// Checks the table of operations against the service models that Debian's botocore and AWS CLI
// ship.
#include "core/s3/wire/api_table.h"
#include "core/base/text.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>
#include <fstream>
#include <sstream>

#include "core/http/json.h"
#include "core/s3/wire/query.h"
#include "tests/core/http/fakes.h"

namespace keelson::api::s3 {
namespace {

struct ModelOperation {
  std::string name;
  HttpRequest request;  // It has the members that the model requires.
  std::vector<std::string> parameters;
  std::vector<std::string> headers;
};

std::string text_at(const boost::json::value& value, const char* name) {
  const boost::json::value* const found = value.as_object().if_contains(name);
  return found == nullptr ? std::string() : std::string(found->as_string());
}

ModelOperation read_operation(const boost::json::value& model, const boost::json::value& entry) {
  ModelOperation operation{text_at(entry, "name"), {}, {}, {}};
  std::string target = text_at(entry.at("http"), "requestUri");
  std::erase_if(target, [](char c) { return c == '{' || c == '}' || c == '+'; });
  HttpHeaders required_headers;
  if (const boost::json::value* const input = entry.as_object().if_contains("input")) {
    const auto& shape = model.at("shapes").at(text_at(*input, "shape")).as_object();
    const std::string required =
        shape.contains("required") ? boost::json::serialize(shape.at("required")) : "";
    for (const auto& member : shape.at("members").as_object()) {
      const std::string location = text_at(member.value(), "location");
      const std::string name = text_at(member.value(), "locationName");
      const bool is_required =
          required.find('"' + std::string(member.key()) + '"') != required.npos;
      if (location == "querystring") {
        operation.parameters.push_back(name);
        if (is_required) target += (target.find('?') == target.npos ? "?" : "&") + name + "=1";
      } else if (location == "header") {
        operation.headers.push_back(to_lower(name));
        if (is_required) required_headers.add(name, "1");
      }
    }
  }
  operation.request = make_request(text_at(entry.at("http"), "method"), target, required_headers);
  return operation;
}

std::vector<ModelOperation> read_model(const std::string& package) {
  const std::string path =
      "/usr/lib/python3/dist-packages/" + package + "/data/s3/2006-03-01/service-2.json";
  std::stringstream text;
  text << std::ifstream(path).rdbuf();
  const auto model = parse_json(text.str());
  EXPECT_TRUE(model.has_value()) << path << " cannot be read; tools/setup installs it";
  if (!model) return {};
  std::vector<ModelOperation> operations;
  for (const auto& entry : model->at("operations").as_object()) {
    operations.push_back(read_operation(*model, entry.value()));
  }
  return operations;
}

// The model has several names for some requests. The table has one row for each request.
std::string name_in_table(std::string name) {
  if (name == "ListDirectoryBuckets") return "ListBuckets";
  if (name == "ListObjectAnnotations") return "GetObjectAnnotation";
  if (name.starts_with("ListBucket") && name.ends_with("Configurations")) {
    return "Get" + name.substr(4, name.size() - 5);
  }
  if (name.ends_with("LifecycleConfiguration") || name.ends_with("NotificationConfiguration")) {
    name.resize(name.rfind("Configuration"));
  }
  return name;
}

void expect_in_table(const ModelOperation& operation) {
  SCOPED_TRACE(operation.name);
  const auto rows = operation_rows();
  const std::string name = name_in_table(operation.name);
  const auto row = std::ranges::find(rows, std::string_view(name), &OperationRow::name);
  ASSERT_NE(row, rows.end());
  EXPECT_EQ(row->method, operation.request.method);
  const auto request = parse_s3_request(operation.request, *parameters_of(operation.request), {});
  const Outcome<void> checked =
      request ? check_supported(operation.request, *request) : request.error();
  if (!row->operation) {
    ASSERT_FALSE(checked.has_value());
    EXPECT_EQ(checked.error().error.code, "NotImplemented");
    return;
  }
  ASSERT_TRUE(checked.has_value()) << checked.error().message;
  EXPECT_EQ(row_of(*request).name, name);
  for (const std::string& parameter : operation.parameters) {
    const bool is_known = row->takes_parameter(parameter) ||
                          !overridden_header(parameter).empty() ||
                          parameter == "max-directory-buckets";
    EXPECT_TRUE(is_known) << parameter;
  }
  for (const std::string& header : operation.headers) {
    const HeaderRow* const known = find_header_row(header);
    ASSERT_NE(known, nullptr) << header;
    const bool is_always_refused = known->group == 0;
    EXPECT_TRUE(known->is_taken_by(*row) || is_always_refused) << header;
  }
}

TEST(S3ApiTableTest, EveryRowIsAmongThoseOfItsLevelAndMethod) {
  for (const OperationRow& row : operation_rows()) {
    const auto rows = operation_rows(row.level, row.method);
    EXPECT_TRUE(&row >= rows.data() && &row < rows.data() + rows.size()) << row.name;
  }
  EXPECT_TRUE(operation_rows(ResourceLevel::object, "PATCH").empty());
}

TEST(S3ApiTableTest, AHeaderIsFoundInAnyCase) {
  ASSERT_NE(find_header_row("X-Amz-ACL"), nullptr);
  EXPECT_EQ(find_header_row("X-Amz-ACL")->name, "x-amz-acl");
  EXPECT_EQ(find_header_row("x-amz-acm"), nullptr);
  EXPECT_EQ(find_header_row(""), nullptr);
  EXPECT_EQ(find_header_row(std::string(1000, 'x')), nullptr);
}

TEST(S3ApiTableTest, EveryOperationParameterAndHeaderOfTheModelsIsInTheTable) {
  for (const char* const package : {"botocore", "awscli/botocore"}) {
    const std::vector<ModelOperation> operations = read_model(package);
    EXPECT_GT(operations.size(), 90U);
    for (const ModelOperation& operation : operations) {
      // This one is signed for the service s3-object-lambda, and refused by that name.
      if (operation.name != "WriteGetObjectResponse") expect_in_table(operation);
    }
  }
}

}  // namespace
}  // namespace keelson::api::s3
