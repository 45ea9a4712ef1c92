// A bank: transfers move money between accounts, so every read of all accounts has the same total.
// Only the reads are checked, as in Jepsen. Tested by tests/scenarios/checker/models_test.cc.
#include <fmt/format.h>

#include <boost/json.hpp>

#include "scenarios/base/checker/anomaly_list.h"
#include "scenarios/base/checker/history_checker.h"

namespace keelson::checker {

namespace {

namespace json = boost::json;

// No sum of the 64-bit balances in a read overflows it.
__extension__ using BankSum = __int128;

class BankChecker : public ModelChecker {
 public:
  explicit BankChecker(const CheckOptions& options)
      : names_(options.line_names),
        allows_negative_(options.negative_balances),
        total_(options.total) {}

  Result<void> invoke(const Event& event) override {
    if (event.op == "read" || event.op == "final-read" || event.op == "transfer") return {};
    return unknown_operation(event, "transfer, read");
  }

  Result<void> complete(const Event& event) override {
    if (event.op == "transfer" || event.outcome != Outcome::ok) return {};
    BankSum sum = 0;
    if (const json::object* accounts = event.value.if_object()) {
      for (const auto& account : *accounts) {
        TRY(add_balance(std::string_view(account.key()), account.value(), event, sum));
      }
    } else if (const json::array* balances = event.value.if_array()) {
      for (std::size_t account = 0; account < balances->size(); ++account) {
        TRY(add_balance(std::to_string(account), (*balances)[account], event, sum));
      }
    } else if (!event.value.is_null() || !event.is_jepsen) {
      return bad_record("a read should return the balance of each account, not " +
                        short_text_of(event.value));
    }
    check_total(sum, event);
    return {};
  }

  Conclusion check() override {
    if (!was_read_) {
      return {.kind = Conclusion::Kind::unknown, .summary = "the accounts were never read"};
    }
    Conclusion conclusion = anomalies_.conclusion();
    conclusion.left_open =
        "balances are not compared with the transfers, so one may have been lost";
    return conclusion;
  }

 private:
  Result<void> add_balance(std::string_view account, const json::value& balance, const Event& event,
                           BankSum& sum) {
    const auto explain = [&] {
      return fmt::format("the read {} finds {} in account {}", names_.where(event.line),
                         text_of(balance), account);
    };
    if (balance.is_null()) {
      anomalies_.add("missing balance", explain, {event.line});
      return {};
    }
    if (!balance.is_int64()) {
      return bad_record("a balance should be a 64-bit integer, not " + short_text_of(balance));
    }
    if (balance.get_int64() < 0 && !allows_negative_)
      anomalies_.add("negative balance", explain, {event.line});
    sum += balance.get_int64();
    return {};
  }

  void check_total(BankSum sum, const Event& event) {
    was_read_ = true;
    if (!total_) {
      total_ = sum;
      origin_ = event.line;
    }
    if (sum == *total_) return;
    const auto explain = [&] {
      return fmt::format("the read {} finds a total of {}, not {}{}: {}", names_.where(event.line),
                         sum, *total_, origin_ ? " as " + names_.where(*origin_) : "",
                         short_text_of(event.value));
    };
    anomalies_.add("wrong total", explain,
                   origin_ ? std::vector{*origin_, event.line} : std::vector{event.line});
  }

  const LineNames names_;
  const bool allows_negative_;
  std::optional<BankSum> total_;
  std::optional<std::size_t> origin_;  // The line of the read that the total is from.
  bool was_read_ = false;
  AnomalyList anomalies_;
};

}  // namespace

std::unique_ptr<ModelChecker> make_bank_checker(const CheckOptions& options) {
  return std::make_unique<BankChecker>(options);
}

}  // namespace keelson::checker
