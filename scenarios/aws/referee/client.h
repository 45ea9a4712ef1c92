// Client: sends the referee's requests one at a time, and checks what holds for every answer.
#pragma once

#include <string>
#include <string_view>

#include "core/runtime/env.h"
#include "scenarios/base/scenario.h"

namespace keelson::scenarios::referee {

// AWS sets no such bounds, except for the counts. The manual promises them.
inline constexpr Duration kLateWithin = std::chrono::milliseconds(10'500);
inline constexpr Duration kOldWithin = std::chrono::seconds(5);
inline constexpr Duration kSettledWithin = std::chrono::milliseconds(60'500);

struct Answer {
  enum class Kind : std::uint8_t {
    definite,  // The status says what happened.
    refused,   // It is an error that passes, and nothing was done.
    unknown,   // A write may have happened, or may still happen.
  };
  Kind kind = Kind::unknown;
  int status = 0;  // 0: there was no reply.
  std::string body = {};
  bool is_cut = false;

  bool is_ok() const { return kind == Kind::definite && status < 300; }
  bool is_definite() const { return kind == Kind::definite; }
  bool says(std::string_view text) const { return body.find(text) != std::string::npos; }
};

class Client {
 public:
  // The references outlive this object.
  Client(RunContext& context, Env& env, std::string region);

  // A step is one or a few requests. Each step draws whether it uses the true address.
  void begin_step();
  void use_true_address(bool is_true = true) { is_true_ = is_true; }
  bool has_faults() const { return !is_true_; }
  Instant step_began() const { return step_began_; }
  Instant now() const { return env_.clock.now(); }
  void sleep(Duration span) { env_.scheduler.sleep_for(span); }
  int roll(int sides) { return static_cast<int>(stream_.choose(sides)); }
  // Returns a number above 0 that is larger than all before.
  int new_number() { return ++numbers_; }

  // These suspend. Each line of `headers` ends in CRLF, and `members` is JSON without its braces.
  Answer s3(std::string_view method, const std::string& target, const std::string& body = "",
            const std::string& headers = "");
  Answer dynamodb(std::string_view operation, const std::string& members);
  Answer sqs(std::string_view operation, const std::string& members);
  Answer sns(const std::string& form);

  // Fails the run, with the last request and its answer, unless the rule holds.
  void require(bool holds, std::string_view rule);
  // Names an answer that AWS allows, and that only a fault gives. The report counts it, even as 0,
  // so a campaign shows which ones never occur. Returns `occurs`. REQUIRES: a string literal.
  bool allow(bool occurs, std::string_view answer);
  // The same for an answer that the true address may give, too, after an earlier fault.
  bool observe(bool occurs, std::string_view answer);
  // Returns is_ok(), and fails the run for a definite error.
  bool succeeded(const Answer& answer);

  const std::string& region() const { return region_; }

 private:
  Answer send(std::string_view service, const std::string& head, const std::string& body);
  std::string round_trip(const std::string& request);
  void classify(std::string_view service, Answer& answer);

  RunContext& context_;
  Env& env_;
  const std::string region_;
  sim::ChoiceStream& stream_;
  bool is_true_ = true;
  Instant step_began_ = {};
  int numbers_ = 0;
  int refusals_in_a_row_ = 0;
  std::string last_exchange_;
};

// The model of one resource. It makes up requests, and checks their answers.
class Model {
 public:
  virtual ~Model() = default;

  virtual void step() = 0;
  // Checks at the true address that nothing is lost, after all has settled.
  virtual void finish() = 0;
};

}  // namespace keelson::scenarios::referee
