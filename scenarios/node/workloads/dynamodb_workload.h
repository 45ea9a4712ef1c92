// The workloads of DynamoDB's items, transactions, indexes and expiry.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/history.h"
#include "scenarios/node/clients/json_clients.h"
#include "scenarios/node/oracles/transaction_history.h"
#include "scenarios/node/workloads/staged_workload.h"

namespace keelson::scenarios {

// The workloads of DynamoDB share this code.
class DynamoDbWorkload : public StagedWorkload<DynamoDbClient> {
 public:
  DynamoDbWorkload(sim::World& world, const StagedOptions& options, Report& report)
      : StagedWorkload(world, options, report, "dynamodb", "d") {}

  // Tokens may then expire at any time, and items that must stay need a late end.
  void expect_passing_days() { do_days_pass_ = true; }

 protected:
  // What a client asked; a violation of the protocol is reported.
  AwsJsonAnswer ask(Client& client, std::string_view operation, const std::string& body);
  // Whether the table is there, be it that it was before. `more` follows in the request.
  bool create_table(Client& client, const std::string& name, const std::string& more = {});

  bool do_days_pass_ = false;
};

// Clients that put, update, read and delete a few items, mostly on conditions, and count a counter
// up. Items must be linearizable one by one (store_models.h); no number of the counter may be given
// to two, and none may be lower than one that was given before it was asked for: a step that is
// asked for again counts once.
class DynamoDbItemWorkload : public DynamoDbWorkload {
 public:
  using DynamoDbWorkload::DynamoDbWorkload;

  void check() override;

 private:
  // One step of the counter: what it was told, and when it was asked and answered.
  struct Step {
    std::uint64_t number = 0;  // 0: there was no answer.
    std::uint64_t called = 0;
    std::uint64_t returned = 0;
  };

  bool set_up(Client& client) override;
  void work(Client& client) override;
  bool look_at_all(Client& client) override;

  void perform(Client& client);
  void count(Client& client);
  void check_counter();

  History history_;
  // By client and item.
  std::map<std::pair<std::uint32_t, std::string>, std::optional<Bytes>> last_read_;
  std::uint64_t next_value_ = 1;
  std::uint64_t events_ = 0;  // Orders what was asked and answered.
  std::vector<Step> steps_;
  Step last_look_;  // What the counter was at in the end.
};

// Clients that move money between accounts in two tables and several groups, by transactions that
// are sent again through other nodes until they are answered. At any moment all accounts together
// have what they had at first; and each client's own account of how often it moved something, which
// is written by the same transactions, agrees with what it was told.
class DynamoDbBankWorkload : public DynamoDbWorkload {
 public:
  DynamoDbBankWorkload(sim::World& world, const StagedOptions& options, Report& report);

  void check() override {}  // Every look at the accounts is judged at once.

 private:
  // Of one client: transfers that it has asked for, and those that were confirmed.
  struct Moves {
    std::uint64_t asked = 0;
    std::uint64_t confirmed = 0;
  };

  bool set_up(Client& client) override;
  void work(Client& client) override;
  bool look_at_all(Client& client) override;

  void move(Client& client);

  std::vector<Moves> moves_;  // By client, from 0.
  std::uint64_t next_token_ = 1;
};

// Clients whose transactions append to lists and read others, in two tables and several groups.
// Whole lists come back, and no value is appended twice, so the history is judged by
// serializability.h, as that of AppendWorkload.
//
// A transaction that writes cannot return what it reads. It demands it: the client reads some lists
// first, and its transaction appends on condition that they are still as they were. One that is
// committed has read them.
//
// Requests are sent again through other nodes until they are answered. Some are also sent again
// after that, under the same ClientRequestToken, and must not append anything then.
class DynamoDbAppendWorkload : public DynamoDbWorkload {
 public:
  using DynamoDbWorkload::DynamoDbWorkload;

  void check() override;

 private:
  using Values = std::vector<std::uint64_t>;
  // What a transaction does with one list.
  struct ListUse {
    std::size_t list = 0;
    std::optional<Values> demanded = {};  // That it has these values.
    std::uint64_t appended = 0;           // 0: nothing.
  };

  bool set_up(Client& client) override;
  void work(Client& client) override;
  bool look_at_all(Client& client) override;

  // Their values, all of one moment; nothing if there was no answer.
  std::optional<std::vector<Values>> read(Client& client, const std::vector<std::size_t>& lists);
  void change(Client& client, const std::vector<std::size_t>& lists);
  bool append_to_all(Client& client);
  // Whether it was committed.
  bool write(Client& client, const std::vector<ListUse>& uses);
  void repeat(Client& client, const std::string& request);

  TransactionHistory history_;
  std::uint64_t next_value_ = 1;
  std::uint64_t next_token_ = 1;
};

// Clients that change the attribute by which a global index has its items, while one of them drops
// the index and adds it again. When all is quiet, the index must have exactly what its table has.
class DynamoDbIndexWorkload : public DynamoDbWorkload {
 public:
  using DynamoDbWorkload::DynamoDbWorkload;

  void check() override {}  // It is settled when the index is right, and never if it is not.

 private:
  bool set_up(Client& client) override;
  void work(Client& client) override;
  bool look_at_all(Client& client) override;

  void change_index(Client& client);
  // "ACTIVE", "CREATING", or nothing if there is no index or no answer.
  std::string index_status(Client& client);
  // What a scan finds: the value of "g" by key, of those that have one. False if it was not
  // answered.
  bool scan(Client& client, const std::string& index, std::map<std::string, std::string>& found);
};

// Clients that hold leases: items that DynamoDB removes by itself some time after they have ended
// (TTL). A lease that was renewed in time is there until its owner lets it end, whatever the
// sweeper has read before; one that has ended goes. Leases are taken in batches, and a batch with
// an invalid entry is refused as a whole: nothing of it is ever found.
//
// Each lease belongs to one client, which does one thing after the other. One whose fate an answer
// left open is not judged any more.
class DynamoDbLeaseWorkload : public DynamoDbWorkload {
 public:
  using DynamoDbWorkload::DynamoDbWorkload;

  void check() override;

 private:
  enum class Renewal { done, gone, unknown };

  bool set_up(Client& client) override;
  void work(Client& client) override;
  bool look_at_all(Client& client) override;

  // Returns the puts of some new leases, and adds their names to `names`.
  std::vector<std::string> draw_puts(Client& client, std::set<std::string>& names);
  std::int64_t lease_s() const;
  void take_leases(Client& client);
  void take_with_invalid_entry(Client& client);
  void end_and_renew(Client& client);
  // Sets the end of a lease that must be there still.
  Renewal set_end(Client& client, const std::string& lease, std::int64_t end_s);
  void look_at_own(Client& client);
  // All pages that `operation` finds; nothing if one was not answered.
  std::optional<std::set<std::string>> find_all(Client& client, std::string_view operation,
                                                const std::string& members);
  // Fails the run if the look missed a lease that was kept all along, or found one that was
  // refused.
  void judge(const std::set<std::string>& kept_before, const std::set<std::string>& found);
  std::set<std::string> kept_by(std::uint32_t client) const;

  std::set<std::string> kept_;  // A lease whose state is unknown is in none of these sets.
  std::set<std::string> ended_;
  std::set<std::string> refused_;  // Leases from batches with an invalid entry.
  std::uint64_t next_name_ = 1;
  std::uint64_t renewed_ = 0;
};

}  // namespace keelson::scenarios
