// The operations on tables, and what clients ask of the service as a whole.
#pragma once

#include "core/dynamodb/store/call.h"
#include "core/dynamodb/store/table.h"

namespace keelson::api::dynamodb {

Answer create_table(const Context& context, const Call& call);
Answer describe_table(const Context& context, const Call& call);
Answer list_tables(const Context& context, const Call& call);
Answer update_table(const Context& context, const Call& call);
Answer delete_table(const Context& context, const Call& call);

Answer describe_time_to_live(const Context& context, const Call& call);
Answer update_time_to_live(const Context& context, const Call& call);
Answer tag_resource(const Context& context, const Call& call);
Answer untag_resource(const Context& context, const Call& call);
Answer list_tags_of_resource(const Context& context, const Call& call);

Answer describe_continuous_backups(const Context& context, const Call& call);
Answer update_continuous_backups(const Context& context, const Call& call);
Answer describe_endpoints(const Context& context, const Call& call);
Answer describe_limits(const Context& context, const Call& call);

// The member Tags. Errors: ValidationException.
Outcome<std::map<std::string, std::string>> parse_tags(const Members& request);

// The name in the member TableName. Errors: ValidationException.
Outcome<std::string> table_name_of(const Members& request, std::string_view member = "TableName");

// Adds the table's record, its marks and the copies of the record.
void write_table(const Table& table, std::vector<kv::Mutation>& mutations);
// Removes the marks, so that no item is written any more, and leaves the rest to the janitor.
void abandon_partitions(const Table& table, std::vector<kv::Mutation>& mutations);

// Writes the table's record and its marks, if it is still the one that was read: false if not.
Outcome<bool> replace_table(const Context& context, const Table& table,
                            std::vector<kv::Mutation> more, Deadline deadline);

// Changes the table: `change(table)` gives Outcome<void>, and is asked again if somebody was
// faster.
template <typename Change>
Outcome<Table> change_table(const Context& context, const std::string& name, const Change& change,
                            Deadline deadline) {
  while (true) {
    KEELSON_TRY(Table table, context.store.read(name, deadline));
    KEELSON_TRY(change(table));
    KEELSON_TRY(const bool is_done, replace_table(context, table, {}, deadline));
    if (is_done) return table;
  }
}

}  // namespace keelson::api::dynamodb
