// ChurnWorkload: a client that stores a set amount of data, and then replaces it at a steady rate.
// A quarter of the data are items of a table. The rest are objects of mixed sizes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "scenarios/node/clients/dynamodb_client.h"
#include "scenarios/node/clients/s3_session.h"
#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

class ChurnWorkload {
 public:
  struct Options {
    std::size_t nodes = 3;
    std::uint64_t data_bytes = 0;
    std::uint64_t bytes_per_second = 0;
  };

  ChurnWorkload(RunContext& context, const Options& options);
  ~ChurnWorkload() { stop(); }
  ChurnWorkload(const ChurnWorkload&) = delete;
  ChurnWorkload& operator=(const ChurnWorkload&) = delete;

  // Sends its requests to this node, which counts from 1.
  void start(std::size_t node);
  void stop() { end_process(machine_); }
  // Deletes the table and most objects. The writes go on.
  void delete_most() {
    object_bytes_max_ /= 8;
    keeps_table_ = false;
  }

  bool is_filled() const { return is_filled_; }
  bool has_deleted_most() const { return is_filled_ && item_bytes_ == 0; }
  std::uint64_t live_bytes() const { return object_bytes_ + item_bytes_; }
  std::uint64_t written_bytes() const { return written_bytes_; }

 private:
  struct Object {
    std::string path;
    std::uint64_t bytes = 0;
  };

  void work(Env& env);
  void fill_table(Env& env, DynamoDbClient& tables);
  std::uint64_t put_object(S3Session& session);
  void delete_object(S3Session& session);
  void insist(S3Session& session, const HttpRequest& request);

  RunContext& context_;
  const Options options_;
  sim::ChoiceStream& choices_;
  sim::Machine& machine_;
  std::size_t node_ = 1;
  std::vector<Object> objects_;
  std::uint64_t object_bytes_max_;
  std::uint64_t object_bytes_ = 0;
  std::uint64_t item_bytes_ = 0;
  std::uint64_t written_bytes_ = 0;
  bool is_filled_ = false;
  bool keeps_table_ = true;
};

}  // namespace keelson::scenarios
