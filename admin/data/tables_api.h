// TablesApi: tables and items, below /admin/api/v1/dynamo/tables. The DynamoDB adapter does the
// work, in this process and without a signature.
//
//   GET    ""                   {tables:[NAME], next_token?}
//   POST   ""                   {table_name, partition_key:{name, type}, sort_key?:{name, type}}
//                               -> 201; 409 already_exists; a type is "S", "N" or "B"
//   GET    /{t}                 {name, status, created_at, item_count, size, partition_key,
//                               sort_key?, indexes:[NAME], index_details:[{name, is_global,
//                               is_ready, partition_key, sort_key?}]}; 404 not_found
//   DELETE /{t}                 204
//   POST   /{t}/indexes         {index_name, partition_key, sort_key?} -> 201: a global index
//   DELETE /{t}/indexes/{i}     204
//   GET    /{t}/items           {items:[{id, item}], next_token?}
//   GET    /{t}/items/{id}      {item}, and its ETag
//   PUT    /{t}/items/{id}      {item} -> 204; the item has the key that the id names
//   DELETE /{t}/items/{id}      204
//
// GET /items scans the table, or its ?index. With ?key it queries, and takes ?order=descending.
// ?key and ?filter are DynamoDB expressions; ?names and ?values hold their placeholders as JSON. A
// filter looks at up to 5,000 items or 1 MB for a page, so an empty page can have a next one.
//
// PUT and DELETE take "If-Match: ETAG": only the item that was read is changed; and PUT takes
// "If-None-Match: *": no item is replaced. Otherwise they are refused with 412 precondition_failed.
//
// Items are attribute maps as DynamoDB's JSON has them: {"name":{"S":"value"}}. An item's id is its
// key as such a map, in base64url.
#pragma once

#include <boost/json/fwd.hpp>
#include <memory>
#include <string_view>

#include "admin/requests/answers.h"
#include "core/dynamodb/dynamodb_adapter.h"

namespace keelson::admin {

class TablesApi {
 public:
  // The references outlive this object.
  TablesApi(const Clock& clock, Scheduler& scheduler, RandomSource& random, kv::Store& store,
            std::string region)
      : clock_(clock),
        scheduler_(scheduler),
        random_(random),
        store_(store),
        region_(std::move(region)) {}

  // `rest` is the path behind "/admin/api/v1/dynamo/tables": empty, or with its slash.
  api::HttpResponse handle(const api::HttpRequest& request, const Caller& caller,
                           std::string_view rest, Deadline deadline);

 private:
  api::HttpResponse tables(const api::HttpRequest& request, Deadline deadline);
  api::HttpResponse create(const api::HttpRequest& request, Deadline deadline);
  api::HttpResponse table(const api::HttpRequest& request, const std::string& name,
                          Deadline deadline);
  api::HttpResponse create_index(const api::HttpRequest& request, const std::string& name,
                                 Deadline deadline);
  api::HttpResponse delete_index(const api::HttpRequest& request, const std::string& name,
                                 const std::string& index, Deadline deadline);
  api::HttpResponse items(const api::HttpRequest& request, const std::string& name,
                          Deadline deadline);
  api::HttpResponse item(const api::HttpRequest& request, const std::string& name,
                         std::string_view id, Deadline deadline);
  api::HttpResponse put_item(const api::HttpRequest& request, const std::string& name,
                             const boost::json::object& key, Deadline deadline);
  // What the request's headers say must be there now; nothing if they say nothing.
  OrRefusal<std::optional<api::dynamodb::Item>> expected_item(const api::HttpRequest& request,
                                                              const std::string& name,
                                                              const boost::json::object& key,
                                                              Deadline deadline);
  // Puts `item`, or removes the one with the key `item`, as the request asks for.
  api::HttpResponse write(const api::HttpRequest& request, const std::string& name,
                          const boost::json::object& key, const boost::json::object& item,
                          Deadline deadline);
  // What DynamoDB answers.
  OrRefusal<boost::json::object> ask(std::string_view operation, const boost::json::object& body,
                                     Deadline deadline);
  OrRefusal<api::dynamodb::Table> find(const std::string& name, Deadline deadline);
  api::DynamoDbAdapter& dynamodb();

  const Clock& clock_;
  Scheduler& scheduler_;
  RandomSource& random_;
  kv::Store& store_;
  const std::string region_;
  std::unique_ptr<api::DynamoDbAdapter> dynamodb_;  // Made when somebody asks for the first time.
};

}  // namespace keelson::admin
