// TableRead: an eventually consistent read of one table or index. It has the rows that the node
// reads, before any filter and projection, so it can tell what other rows would give.
#pragma once

#include <boost/json/fwd.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/aws_faults/item_history.h"
#include "core/dynamodb/expressions/request_expressions.h"
#include "core/kv/key_range.h"

namespace keelson::aws_faults {

class TableRead {
 public:
  using Item = api::dynamodb::Item;

  // Returns nothing if the read is consistent, or cannot be repeated. It fetches `spare_rows`
  // beyond the limit. REQUIRES: the node has accepted `request`, a part of the call. Suspends.
  static std::optional<TableRead> fetch(const Upstream& node, const Call& call,
                                        const boost::json::value& request,
                                        api::dynamodb::Table table, std::size_t spare_rows);

  const api::dynamodb::Table& table() const { return table_; }
  const api::dynamodb::Index* index() const { return table_.find_index(index_name_); }

  // Returns the row of the item with this key_text(), or an empty one if the page does not read it.
  Item row_of(const std::string& key) const;
  // True if the page would read this item, if the table had it.
  bool would_read(const Item& item) const;
  // Returns what the reply shows of a row, or nothing if the row is empty or filtered out.
  std::optional<Item> view(const Item& row) const;
  bool is_before(const Item& one, const Item& other) const;
  bool is_cut() const { return rows_.size() >= limit_ || !last_fetched_.empty(); }
  // True if each item of the reply has its keys, and the index alone has all that is asked for.
  bool shows_keys() const;

  // Gives the item another state, which is empty if it does not exist.
  void replace(const std::string& key, const Item& item);
  // Returns the members Items, Count, ScannedCount and LastEvaluatedKey, as Query has them.
  boost::json::object page() const;

 private:
  explicit TableRead(api::dynamodb::Table table) : table_(std::move(table)) {}

  // These two return the request for the rows, or an empty one.
  boost::json::object take_request(const Call& call, const boost::json::value& request,
                                   std::size_t spare_rows);
  boost::json::object take_statement(const boost::json::value& request);
  // Returns the key attributes of the table and the index, or none if the item lacks one.
  Item position_of(const Item& item) const;
  bool is_in_range(const Item& item) const;
  std::size_t page_length() const { return std::min(limit_, rows_.size()); }

  api::dynamodb::Table table_;
  std::string index_name_;
  api::dynamodb::RequestExpressions expressions_;
  std::string select_;
  std::set<std::string> keys_;        // Only GetItem and BatchGetItem have them.
  std::vector<kv::KeyRange> ranges_;  // Only PartiQL has them, in the order of reading.
  std::vector<api::dynamodb::DocumentPath> columns_;  // PartiQL's projection.
  Item start_;
  std::uint64_t segment_ = 0;
  std::uint64_t segments_ = 1;
  std::size_t limit_ = SIZE_MAX;
  bool is_forward_ = true;

  std::vector<Item> rows_;
  std::vector<std::string> keys_of_rows_;
  Item last_fetched_;  // Empty if no row follows.
};

}  // namespace keelson::aws_faults
