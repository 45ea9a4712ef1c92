// RequestRecord: what the simulated AWS tells the search about one run.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::scenarios {

// A run reaches this path for each fault that could have struck one of its requests.
inline constexpr std::string_view kRequestChancePath = "aws: a fault could strike";

struct RequestRecord {
  // One fault that could have struck one request.
  struct Draw {
    std::string stream;
    std::uint64_t nth = 0;
    std::uint64_t nth_without_retries = 0;
    bool is_of_retry = false;  // An earlier try of the request has drawn from this stream.
    std::uint64_t value = 0;   // 0: the fault spared it.
    // Hashes of the request's label, and of that label without its numbers and random ids.
    std::uint64_t label = 0;
    std::uint64_t shape = 0;
    std::string effect = {};      // "PutItem succeeds but answers 500". Empty: it had none.
    bool was_sent_again = false;  // The request was refused, and the client has repeated it.
  };

  std::vector<Draw> draws = {};  // In the order of time.
  // The lines about faults and clocks that end the failure's message, each after kLineStart.
  std::vector<std::string> suspects = {};
  static constexpr const char* kLineStart = "\n    ";
  bool needs_another_baseline = false;
  std::int64_t longest_delay_ns = 0;
  // It is set while the latest request is one that was delayed, and has had no whole reply.
  std::optional<std::int64_t> unanswered_since_ns = {};
};

}  // namespace keelson::scenarios
