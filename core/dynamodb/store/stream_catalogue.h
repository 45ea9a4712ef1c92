// The life of a stream: it is opened and closed with its table's record, and is removed 24 hours
// after it was closed.
//
// A stream outlives its table, so it has its own row in the catalogue. The row holds a copy of the
// Table. It is written when the stream opens and when it closes; the version of a closed stream's
// row is therefore later than all its records.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/dynamodb/store/call.h"

namespace keelson::api::dynamodb {

struct StreamName {
  std::string table;
  std::string label;
};

// Any region and account are accepted, as in the ARN of a table. Errors: ValidationException.
Outcome<StreamName> parse_stream_arn(std::string_view arn);
std::string arn_of(const StreamName& stream, std::string_view region);
// REQUIRES: table.stream is set.
StreamName stream_name_of(const Table& table);

// Applies the StreamSpecification of CreateTable or UpdateTable to `table`, and adds the rows that
// must be written with it. Suspends. Errors: ValidationException; ThrottlingException while a node
// may be too old for streams.
Outcome<void> apply_stream_specification(const Context& context, const Call& call, Table& table,
                                         std::vector<kv::Mutation>& mutations);
// Returns the stream's row in the catalogue. REQUIRES: table.stream is set.
kv::Mutation catalogue_row(Table table);
// Returns the row that must be written with the table's marks. REQUIRES: table.has_stream().
kv::Mutation close_stream(Table& table);

// Returns the stream's copy of its table. Errors: ResourceNotFoundException.
Outcome<Table> read_stream(const Context& context, const StreamName& name, Deadline deadline);
Outcome<Table> decode_stream(const kv::VersionedValue& row);

// Numbers the changes that nobody has read, trims old records, and removes the stream when its time
// is over. Each shard may take `step_time`. Suspends. Errors: those of the store.
Outcome<void> tend_stream(const Context& context, const Table& stream, Duration step_time);

}  // namespace keelson::api::dynamodb
