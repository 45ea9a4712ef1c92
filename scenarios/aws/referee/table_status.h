// TableStatus: what DynamoDB may answer while the referee's table is created, changed or deleted.
#pragma once

#include <string>

#include "scenarios/aws/referee/client.h"

namespace keelson::scenarios::referee {

inline constexpr const char* kOnTable = R"("TableName":"things")";

// Its methods suspend.
class TableStatus {
 public:
  // Creates the table. `client` outlives this object.
  explicit TableStatus(Client& client) : client_(client) { create(); }

  // Sends a request for items. If the table is not ready for it, the answer counts as refused.
  Answer use(std::string_view operation, const std::string& members);
  void describe();
  void update();
  // Returns false if the table is still there. Otherwise, call create().
  bool remove();
  void create();

 private:
  void begin(std::string status);
  bool may_be(std::string_view status) const;
  bool is_in_use(const Answer& answer);

  Client& client_;
  std::string status_;  // The table may still have this one. Empty: it has settled.
  Instant settled_by_ = {};
  bool exists_ = false;
};

}  // namespace keelson::scenarios::referee
