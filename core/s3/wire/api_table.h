// The table of S3's operations, with the parameters and headers that each takes. It lists the
// operations that Keelson lacks, too, so that none of them is mistaken for another.
// tests/core/s3/api_table_test.cc checks it against botocore's service model.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "core/http/http.h"
#include "core/s3/wire/refusal.h"
#include "core/s3/wire/request.h"

namespace keelson::api::s3 {

enum class ResourceLevel : std::uint8_t { service, bucket, object };

// Each bit stands for headers that operations take together.
using HeaderGroups = std::uint32_t;
inline constexpr HeaderGroups kAnyOperation = UINT32_MAX;

struct OperationRow {
  std::string_view name;  // As in the API reference.
  std::string_view method;
  ResourceLevel level;
  std::string_view selector;                // The query parameter that selects it, or "".
  std::optional<Operation> operation = {};  // Nothing: it is not supported.
  std::string_view parameters = {};         // Its other parameters, separated by spaces.
  HeaderGroups headers = 0;

  bool takes_parameter(std::string_view parameter) const;
};

// What happens to a header on an operation that does not take it.
enum class Misplaced : std::uint8_t {
  ignore,
  refuse_write,  // It states a condition, which must not be dropped.
  invalid_read,  // S3 answers a download with 400.
};

struct HeaderRow {
  std::string_view name;  // In lower case.
  HeaderGroups group;
  bool is_supported = true;
  Misplaced misplaced = Misplaced::ignore;

  bool is_taken_by(const OperationRow& row) const {
    return group == kAnyOperation || (group & row.headers) != 0;
  }
};

// Rows with a selector come before the row without one for the same method and level.
std::span<const OperationRow> operation_rows();

// Returns the rows of one method on one level of resources; there may be none.
std::span<const OperationRow> operation_rows(ResourceLevel level, std::string_view method);

// Returns the row of a parsed request. REQUIRES: the request is not one of S3 Control.
const OperationRow& row_of(const Request& request);

// Returns nullptr for an unknown header. The case of `name` does not matter.
const HeaderRow* find_header_row(std::string_view name);

// Checks the headers of a request against api_table.h. A write whose headers ask for something that
// Keelson would not carry out, or state a condition that it would not check, is refused.

// Errors: NotImplemented, which names the header; InvalidArgument, InvalidStorageClass,
// InvalidBucketOwnerAWSAccountID; AccessDenied if the client expects another owner.
Outcome<void> check_headers(const HttpHeaders& headers, const OperationRow& row);

// NotImplemented: "The parameter torrent implies functionality that is not implemented. ..."
Refusal not_supported(std::string_view kind, std::string_view name);

}  // namespace keelson::api::s3
