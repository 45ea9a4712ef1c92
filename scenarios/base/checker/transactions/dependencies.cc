// Infers dependencies from lists, and from registers.
// Tested by tests/scenarios/checker/transactions_test.cc.
#include "scenarios/base/checker/transactions/dependencies.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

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

// The order of a register's writes is known this far: null comes first; a transaction's write
// follows what it read; if the level respects sessions, each process meets the values in their
// order; and if it respects real time, a write follows each value that existed before the write
// began.

// A read of a value that is not the transaction's own.
struct RegisterRead {
  std::uint32_t value = kNil;
  std::uint32_t reader = kNil;
  std::uint32_t then_wrote = kNil;  // The reader's last write to the key, if all follow the read.

  auto operator<=>(const RegisterRead&) const = default;
};

// What the successful transactions did with one register.
struct RegisterUse {
  std::vector<RegisterRead> reads;
  // Pairs of values that one process met one after the other, in two transactions.
  std::vector<std::pair<std::uint32_t, std::uint32_t>> successions;
  std::map<std::uint32_t, std::uint32_t> last_met;  // The key is the process.

  void meet(std::uint32_t process, std::uint32_t first, std::uint32_t last) {
    const std::uint32_t before =
        std::exchange(last_met.try_emplace(process, kNil).first->second, last);
    if (before != kNil && first != kNil && before != first) successions.emplace_back(before, first);
  }
};

template <typename T>
void sort_without_repeats(std::vector<T>& items) {
  std::sort(items.begin(), items.end());
  items.erase(std::unique(items.begin(), items.end()), items.end());
}

// The dependencies through one register.
class RegisterOrder {
 public:
  RegisterOrder(const Transactions& transactions, std::uint32_t key, Order order,
                TransactionGraph& graph)
      : transactions_(transactions),
        key_(key),
        versions_(transactions.versions(key)),
        order_(order),
        graph_(graph) {
    for (std::uint32_t value = 0; value < versions_.size(); ++value) {
      if (is_installed(value)) writes_.push_back({versions_[value].writer, value});
    }
    std::sort(writes_.begin(), writes_.end(),
              [](const Write& a, const Write& b) { return a.transaction < b.transaction; });
    for (const Write& write : writes_) {
      if (transactions_[write.transaction].has_invocation) timed_writes_.push_back(write);
    }
  }

  void add_dependencies(RegisterUse& use) {
    std::vector<RegisterRead>& reads = use.reads;
    sort_without_repeats(reads);
    for (std::size_t begin = 0, end = 0; begin < reads.size(); begin = end) {
      while (end < reads.size() && reads[end].value == reads[begin].value) ++end;
      add_reads_of(reads[begin].value, std::span(reads).subspan(begin, end - begin));
    }
    sort_without_repeats(use.successions);
    for (auto at = use.successions.begin(); at != use.successions.end();) {
      const std::uint32_t value = at->first;
      std::vector<Write> later;
      for (; at != use.successions.end() && at->first == value; ++at) {
        if (is_installed(at->second)) later.push_back({versions_[at->second].writer, at->second});
      }
      if (is_installed(value)) add_session_order(reads, value, later);
    }
  }

 private:
  using Write = TransactionGraph::Write;

  bool is_installed(std::uint32_t value) const {
    const Version& version = versions_[value];
    return version.is_final && version.writer != kNil &&
           transactions_[version.writer].is_committed();
  }

  void add_reads_of(std::uint32_t value, std::span<const RegisterRead> reads) {
    std::vector<Edge> sources;
    for (const RegisterRead& read : reads) {
      sources.push_back(
          {.from = read.reader, .relation = Relation::rw, .key = key_, .from_value = value});
    }
    if (value == kNil) {
      graph_.add_all(sources, writes_);
      return;
    }
    // Reads of other values are reported as aborted, intermediate or garbage.
    if (!is_installed(value)) return;
    Edge edge{.from = versions_[value].writer, .relation = Relation::wr, .key = key_};
    edge.from_value = value;
    std::vector<Write> updates;
    for (const RegisterRead& read : reads) {
      edge.to = read.reader;
      graph_.add(edge);
      if (read.then_wrote != kNil && read.reader != edge.from) {
        updates.push_back({read.reader, read.then_wrote});
      }
    }
    edge.relation = Relation::ww;
    sources.push_back(edge);
    graph_.add_all(sources, updates);
    if (order_ != Order::real_time) return;
    for (Edge& source : sources) source.order = Order::real_time;
    graph_.add_all(sources, writes_after(existed_at(sources)));
  }

  // A process met the writes `later` after `value`. That gives ww edges, too, but with them a stale
  // read would be called G0.
  void add_session_order(std::span<const RegisterRead> reads, std::uint32_t value,
                         std::vector<Write>& later) {
    std::vector<Edge> sources;
    auto read = std::ranges::lower_bound(reads, value, {}, &RegisterRead::value);
    for (; read != reads.end() && read->value == value; ++read) {
      sources.push_back({.from = read->reader,
                         .relation = Relation::rw,
                         .order = Order::process,
                         .key = key_,
                         .from_value = value});
    }
    std::ranges::sort(later, {}, &Write::transaction);
    graph_.add_all(sources, later);
  }

  // Returns the first position at which one of these transactions was known to have committed.
  std::size_t existed_at(std::span<const Edge> sources) const {
    std::size_t position = kNone;
    for (const Edge& source : sources) {
      const Transaction& transaction = transactions_[source.from];
      if (transaction.outcome == Outcome::ok) position = std::min(position, transaction.completed);
    }
    return position;
  }

  // Returns the first writes that began after `position`. Later ones follow these in real time.
  std::span<const Write> writes_after(std::size_t position) const {
    constexpr std::size_t kWritesMax = 16;
    const auto first = std::partition_point(
        timed_writes_.begin(), timed_writes_.end(),
        [&](const Write& each) { return transactions_[each.transaction].invoked < position; });
    const std::span<const Write> later(first, timed_writes_.end());
    std::size_t count = 0;
    for (std::size_t completed = kNone; count < std::min(later.size(), kWritesMax); ++count) {
      const Transaction& writer = transactions_[later[count].transaction];
      if (writer.invoked > completed) break;
      if (writer.outcome == Outcome::ok) completed = std::min(completed, writer.completed);
    }
    return later.first(count);
  }

  const Transactions& transactions_;
  const std::uint32_t key_;
  const std::vector<Version>& versions_;
  const Order order_;
  TransactionGraph& graph_;
  std::vector<Write> writes_;        // The last write of each committed transaction, by invocation.
  std::vector<Write> timed_writes_;  // Those of them whose invocation is in the history.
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

void add_register_dependencies(const Transactions& transactions, const Isolation& level,
                               TransactionGraph& graph) {
  // If a transaction may read uncommitted values, its reads say nothing about the order of writes.
  if (!level.forbids_dirty_reads()) return;
  std::vector<RegisterUse> uses(transactions.key_count());
  transactions.for_each_key_of_ok([&](std::uint32_t reader, std::span<const Access> accesses) {
    RegisterUse& use = uses[accesses.front().key];
    std::uint32_t written = kNil;
    for (const Access& access : accesses) {
      if (access.is_write) written = transactions.last_value(access);
    }
    std::uint32_t then_wrote = written;
    for (const Access& access : accesses) {
      if (access.is_write) then_wrote = kNil;
      // A read that misses the transaction's own write is then reported as "internal".
      if (access.is_write && level.forbids_internal()) break;
      const std::uint32_t value = transactions.last_value(access);
      if (value != kNil && transactions.versions(access.key)[value].writer == reader) continue;
      use.reads.push_back({.value = value, .reader = reader, .then_wrote = then_wrote});
    }
    if (level.order == Order::none) return;
    const std::uint32_t first =
        accesses.front().is_write ? written : transactions.last_value(accesses.front());
    use.meet(transactions[reader].process, first, written == kNil ? first : written);
  });
  for (std::uint32_t key = 0; key < uses.size(); ++key) {
    RegisterOrder(transactions, key, level.order, graph).add_dependencies(uses[key]);
  }
}

}  // namespace keelson::checker
