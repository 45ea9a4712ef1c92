// Tested by tests/scenarios/checker/transactions_test.cc.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/checker/transactions/dependencies.h"

namespace keelson::checker {

namespace {

struct ListRead {
  std::uint32_t reader = kNil;
  Access access;
};

// The dependencies through one list.
class ListOrder {
 public:
  ListOrder(const Transactions& transactions, std::uint32_t key, const Isolation& level,
            TransactionGraph& graph, AnomalyList& anomalies)
      : transactions_(transactions),
        key_(key),
        versions_(transactions.versions(key)),
        level_(level),
        graph_(graph),
        anomalies_(anomalies) {}

  void add_dependencies(const std::vector<ListRead>& reads) {
    std::vector<std::size_t> seen_by(versions_.size(), reads.size());
    std::vector<ListRead> sound;
    for (std::size_t i = 0; i < reads.size(); ++i) {
      if (has_duplicates(reads[i], i, seen_by)) continue;
      sound.push_back(reads[i]);
      if (reads[i].access.count > longest_.access.count) longest_ = reads[i];
    }
    order_ = transactions_.values(longest_.access);
    if (level_.forbids_dirty_reads()) check_order_within_transactions();
    add_write_order(order_);
    for (const ListRead& read : sound) add_read(read);
    graph_.add_all(before_unseen_, unseen_appends());
  }

 private:
  // Returns kNil if no committed transaction appended the value.
  std::uint32_t writer_of(std::uint32_t value) const {
    const std::uint32_t writer = value == kNil ? kNil : versions_[value].writer;
    if (writer == kNil) return kNil;
    // A dirty read does not show that a transaction of unknown outcome has committed.
    const bool is_committed = level_.forbids_dirty_reads()
                                  ? transactions_[writer].is_committed()
                                  : transactions_[writer].outcome == Outcome::ok;
    return is_committed ? writer : kNil;
  }

  // `what` continues a sentence about the read, and `other` is a second transaction to show.
  void report(std::string_view name, const ListRead& read, std::uint32_t other,
              const std::function<std::string()>& what) {
    const auto explain = [&] {
      const std::string words =
          fmt::format("{} reads key {} {}\n  {}", transactions_.name(read.reader),
                      transactions_.key_text(key_), what(), transactions_.describe(read.reader));
      return other == kNil ? words : words + "\n  " + transactions_.describe(other);
    };
    anomalies_.add(name, explain, transactions_.lines(read.reader, other));
  }

  std::string text(std::uint32_t value) const { return transactions_.value_text(key_, value); }

  bool has_duplicates(const ListRead& read, std::size_t number, std::vector<std::size_t>& seen_by) {
    for (const std::uint32_t value : transactions_.values(read.access)) {
      if (std::exchange(seen_by[value], number) != number) continue;
      report("duplicate elements", read, kNil,
             [&] { return fmt::format("with {} twice", text(value)); });
      return true;
    }
    return false;
  }

  void check_order_within_transactions() {
    std::vector<bool> is_before(versions_.size());
    for (const std::uint32_t value : order_) {
      is_before[value] = true;
      const std::uint32_t previous = versions_[value].previous;
      if (previous == kNil || is_before[previous]) continue;
      const std::uint32_t writer = versions_[value].writer;
      report("incompatible order", longest_, writer, [&] {
        return fmt::format("without {} before {}, although {} appended them in this order",
                           text(previous), text(value), transactions_.name(writer));
      });
    }
  }

  void add_write_order(std::span<const std::uint32_t> values) {
    Edge edge{.relation = Relation::ww, .key = key_};
    for (const std::uint32_t value : values) {
      if (writer_of(value) == kNil) continue;
      edge.to = writer_of(value);
      edge.to_value = value;
      if (edge.from != kNil) graph_.add(edge);
      edge.from = edge.to;
      edge.from_value = value;
    }
    if (edge.from != kNil) before_unseen_.push_back(edge);
  }

  void add_read(const ListRead& read) {
    const std::uint32_t last = transactions_.last_value(read.access);
    const std::uint32_t writer = writer_of(last);
    if (writer != kNil) {
      graph_.add({.from = writer,
                  .to = read.reader,
                  .relation = Relation::wr,
                  .key = key_,
                  .from_value = last});
    }
    if (!is_prefix(read)) {
      // Dirty reads may differ in their elements, but each shows the order of those that it has.
      if (!level_.forbids_dirty_reads()) add_write_order(transactions_.values(read.access));
      return;
    }
    // After the reader's own append, a ww edge already leads to the next writer.
    if (writer == read.reader) return;
    // An intermediate read is reported as such, and not again as a cycle with its writer.
    if (last != kNil && !versions_[last].is_final) return;
    Edge edge{.from = read.reader, .relation = Relation::rw, .key = key_, .from_value = last};
    if (read.access.count == order_.size()) {
      before_unseen_.push_back(edge);
      return;
    }
    edge.to_value = order_[read.access.count];
    edge.to = writer_of(edge.to_value);
    if (edge.to != kNil) graph_.add(edge);
  }

  bool is_prefix(const ListRead& read) {
    const auto values = transactions_.values(read.access);
    const auto differing = std::mismatch(values.begin(), values.end(), order_.begin());
    if (differing.first == values.end()) return true;
    if (!level_.forbids_dirty_reads()) return false;
    report("incompatible order", read, longest_.reader, [&] {
      return fmt::format("with {} as element {}, where {} reads {}", text(*differing.first),
                         differing.first - values.begin() + 1, transactions_.name(longest_.reader),
                         text(*differing.second));
    });
    return false;
  }

  // Committed appends that no read shows come after all that the longest read shows.
  std::vector<TransactionGraph::Write> unseen_appends() const {
    std::vector<TransactionGraph::Write> appends;
    for (std::uint32_t value = 0; value < versions_.size(); ++value) {
      const Version& version = versions_[value];
      if (version.is_seen || writer_of(value) == kNil) continue;
      appends.push_back({.transaction = version.writer, .value = value});
    }
    std::stable_sort(appends.begin(), appends.end(),
                     [](const auto& a, const auto& b) { return a.transaction < b.transaction; });
    const auto same = [](const auto& a, const auto& b) { return a.transaction == b.transaction; };
    appends.erase(std::unique(appends.begin(), appends.end(), same), appends.end());
    return appends;
  }

  const Transactions& transactions_;
  const std::uint32_t key_;
  const std::vector<Version>& versions_;
  const Isolation& level_;
  TransactionGraph& graph_;
  AnomalyList& anomalies_;
  ListRead longest_;
  std::span<const std::uint32_t> order_;
  std::vector<Edge> before_unseen_;  // From the last writer, and from the readers of all of order_.
};

}  // namespace

void add_list_dependencies(const Transactions& transactions, const Isolation& level,
                           TransactionGraph& graph, AnomalyList& anomalies) {
  std::vector<std::vector<ListRead>> reads(transactions.key_count());
  transactions.for_each_key_of_ok([&](std::uint32_t reader, std::span<const Access> accesses) {
    for (const Access& access : accesses) {
      if (!access.is_write) reads[access.key].push_back({.reader = reader, .access = access});
    }
  });
  for (std::uint32_t key = 0; key < reads.size(); ++key) {
    ListOrder(transactions, key, level, graph, anomalies).add_dependencies(reads[key]);
  }
}

}  // namespace keelson::checker
