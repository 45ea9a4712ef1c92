// Tables as requests and answers describe them: KeySchema, AttributeDefinitions, and so on.
#pragma once

#include <boost/json/fwd.hpp>
#include <string>

#include "core/dynamodb/store/options.h"
#include "core/dynamodb/store/table.h"
#include "core/dynamodb/values/members.h"

namespace keelson::api::dynamodb {

inline constexpr std::size_t kGlobalIndexesMax = 20;

// The table that a CreateTable asks for, without an id. Errors: ValidationException.
Outcome<Table> parse_table(const Members& request);
// An index to be added, with its key attributes entered in `table.attributes` from the request's
// AttributeDefinitions. Errors: ValidationException.
Outcome<Index> parse_index(const Members& index, bool is_global, const Table& table);
Outcome<std::map<std::string, AttributeType>> parse_attribute_definitions(const Members& request);
// That the keys use all attributes that are defined, and no others.
Outcome<void> check_definitions(const Table& table);
// `index` is empty for the table itself.
Outcome<Throughput> parse_throughput(const Members& owner, bool is_on_demand,
                                     std::string_view index = {});
// Changes what the owner, a table or an index, says of it; -1 takes a limit of OnDemandThroughput
// back. Errors: ValidationException.
Outcome<void> parse_capacity_settings(const Members& owner, CapacitySettings& settings);
Outcome<void> parse_encryption(const Members& request, Encryption& encryption);
// Reads the member StreamViewType. Errors: ValidationException.
Outcome<std::optional<Stream::View>> parse_stream_view(const Members& owner);

// Parts that records and descriptions share.
boost::json::value to_json(const KeySchema& key);
boost::json::value projection_to_json(const Index& index);
boost::json::value attributes_to_json(const Table& table);
// OnDemandThroughput and WarmThroughput, if something was said of them.
void add_capacity_settings(const CapacitySettings& settings, boost::json::object& owner);

struct TableSize {
  std::uint64_t items = 0;
  std::uint64_t bytes = 0;
};

// As DescribeTable answers. `status` is that of the table.
boost::json::value describe_table(const Table& table, const Options& options,
                                  std::string_view status, const TableSize& size);
std::string table_arn(std::string_view name, std::string_view region);
std::string arn_of(const Table& table, std::string_view region);
std::string uuid_of(BytesView id);

}  // namespace keelson::api::dynamodb
