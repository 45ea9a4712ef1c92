// Tested by tests/scenarios/checker/transactions_test.cc.
#include "scenarios/base/checker/transactions/read_anomalies.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace keelson::checker {

namespace {

class ReadRules {
 public:
  ReadRules(const Transactions& transactions, const Isolation& level, AnomalyList& anomalies)
      : transactions_(transactions),
        level_(level),
        anomalies_(anomalies),
        updaters_(transactions.key_count()) {}

  void check(std::uint32_t reader, std::span<const Access> accesses) {
    for (const Access& access : accesses) {
      if (!access.is_write) check_writers(reader, access);
    }
    if (level_.forbids_internal()) {
      check_internal(reader, accesses);
    } else if (level_.forbids_dirty_reads()) {
      check_future(reader, accesses);
    }
    if (level_.forbids_lost_updates()) check_update(reader, accesses);
  }

 private:
  // `what` continues a sentence about the read, and `other` is a second transaction to show.
  void report(std::string_view name, std::uint32_t reader, const Access& read, std::uint32_t other,
              const std::function<std::string()>& what) {
    const auto explain = [&] {
      std::string text =
          fmt::format("{} reads {} from key {}, {}\n  {}", transactions_.name(reader),
                      transactions_.read_text(read), transactions_.key_text(read.key), what(),
                      transactions_.describe(reader));
      return other == kNil ? text : text + "\n  " + transactions_.describe(other);
    };
    anomalies_.add(name, explain, transactions_.lines(reader, other));
  }

  void check_writers(std::uint32_t reader, const Access& read) {
    for (const std::uint32_t value : transactions_.values(read)) {
      const Version& version = transactions_.versions(read.key)[value];
      const auto text = [&] { return transactions_.value_text(read.key, value); };
      if (version.writer == kNil) {
        report("garbage read", reader, read, kNil,
               [&] { return fmt::format("but no transaction wrote {}", text()); });
      } else if (!level_.forbids_dirty_reads() || version.writer == reader) {
        continue;
      } else if (transactions_[version.writer].outcome == Outcome::fail) {
        report("G1a", reader, read, version.writer, [&] {
          return fmt::format("but {}, which wrote {}, failed (an aborted read)",
                             transactions_.name(version.writer), text());
        });
      } else if (!version.is_final && value == transactions_.last_value(read)) {
        report("G1b", reader, read, version.writer, [&] {
          return fmt::format("but {} wrote to it again after {} (an intermediate read)",
                             transactions_.name(version.writer), text());
        });
      }
    }
  }

  // Levels that let a transaction miss its own writes still do not let it see them in advance.
  void check_future(std::uint32_t reader, std::span<const Access> accesses) {
    std::set<std::uint32_t> written;
    for (const Access& access : accesses) {
      if (access.is_write) written.insert(transactions_.last_value(access));
      for (const std::uint32_t value : transactions_.values(access)) {
        const bool is_own = transactions_.versions(access.key)[value].writer == reader;
        if (!is_own || written.contains(value)) continue;
        report("future read", reader, access, kNil, [&] {
          return fmt::format("but it writes {} only afterwards",
                             transactions_.value_text(access.key, value));
        });
      }
    }
  }

  // A read must show the previous read and the transaction's writes since, and no later write.
  void check_internal(std::uint32_t reader, std::span<const Access> accesses) {
    expected_.clear();
    bool is_whole = false;  // False if expected_ is only the end of the list.
    for (const Access& access : accesses) {
      const auto values = transactions_.values(access);
      if (!access.is_write && !is_expected(reader, access, is_whole)) {
        report("internal", reader, access, kNil,
               [] { return "which contradicts its own reads and writes"; });
      }
      if (!access.is_write || !transactions_.has_lists()) {
        expected_.clear();
        is_whole = true;
      }
      expected_.insert(expected_.end(), values.begin(), values.end());
    }
  }

  bool is_expected(std::uint32_t reader, const Access& read, bool is_whole) const {
    const auto values = transactions_.values(read);
    if (is_whole ? values.size() != expected_.size() : values.size() < expected_.size()) {
      return false;
    }
    const auto earlier = values.first(values.size() - expected_.size());
    const auto is_own = [&](std::uint32_t value) {
      return transactions_.versions(read.key)[value].writer == reader;
    };
    return std::equal(expected_.rbegin(), expected_.rend(), values.rbegin()) &&
           std::none_of(earlier.begin(), earlier.end(), is_own);
  }

  void check_update(std::uint32_t reader, std::span<const Access> accesses) {
    const Access& read = accesses.front();
    const auto writes = [](const Access& access) { return access.is_write; };
    if (read.is_write || std::none_of(accesses.begin(), accesses.end(), writes)) return;
    const auto inserted = updaters_[read.key].try_emplace(transactions_.last_value(read), reader);
    if (inserted.second) return;
    const std::uint32_t first = inserted.first->second;
    report("lost update", reader, read, first, [&] {
      return fmt::format("as does {}, and then both write to it", transactions_.name(first));
    });
  }

  const Transactions& transactions_;
  const Isolation& level_;
  AnomalyList& anomalies_;
  std::vector<std::uint32_t> expected_;
  // By key and value: the first transaction that read the value and then wrote to the key.
  std::vector<std::map<std::uint32_t, std::uint32_t>> updaters_;
};

}  // namespace

void find_read_anomalies(const Transactions& transactions, const Isolation& level,
                         AnomalyList& anomalies) {
  ReadRules rules(transactions, level, anomalies);
  transactions.for_each_key_of_ok([&](std::uint32_t reader, std::span<const Access> accesses) {
    rules.check(reader, accesses);
  });
}

}  // namespace keelson::checker
