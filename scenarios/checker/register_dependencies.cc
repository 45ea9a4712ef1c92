// The order of a register's writes is known this far: null comes first; a transaction's write
// follows what it read; and if the level respects real time, a write follows each value that
// existed before the write began. Tested by tests/scenarios/checker/transactions_test.cc.
#include <algorithm>

#include "scenarios/checker/dependencies.h"

namespace keelson::checker {

namespace {

// A read before the transaction's own first write to the key.
struct RegisterRead {
  std::uint32_t value = kNil;
  std::uint32_t reader = kNil;
  std::uint32_t then_wrote = kNil;  // The reader's last write to the key, if there is one.

  auto operator<=>(const RegisterRead&) const = default;
};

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
  }

  void add_dependencies(std::vector<RegisterRead>& reads) {
    std::sort(reads.begin(), reads.end());
    reads.erase(std::unique(reads.begin(), reads.end()), reads.end());
    for (std::size_t begin = 0, end = 0; begin < reads.size(); begin = end) {
      while (end < reads.size() && reads[end].value == reads[begin].value) ++end;
      add_reads_of(reads[begin].value, std::span(reads).subspan(begin, end - begin));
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
    const auto first = std::partition_point(writes_.begin(), writes_.end(), [&](const Write& each) {
      return transactions_[each.transaction].invoked < position;
    });
    const std::span<const Write> later(first, writes_.end());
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
  std::vector<Write> writes_;  // The last write of each committed transaction, by invocation.
};

}  // namespace

void add_register_dependencies(const Transactions& transactions, const Isolation& level,
                               TransactionGraph& graph) {
  // If a transaction may read uncommitted values, its reads say nothing about the order of writes.
  if (!level.forbids_dirty_reads()) return;
  std::vector<std::vector<RegisterRead>> reads(transactions.key_count());
  transactions.for_each_key_of_ok([&](std::uint32_t reader, std::span<const Access> accesses) {
    std::uint32_t written = kNil;
    for (const Access& access : accesses) {
      if (access.is_write) written = transactions.last_value(access);
    }
    for (const Access& access : accesses) {
      if (access.is_write) break;
      reads[access.key].push_back(
          {.value = transactions.last_value(access), .reader = reader, .then_wrote = written});
    }
  });
  for (std::uint32_t key = 0; key < reads.size(); ++key) {
    RegisterOrder(transactions, key, level.order, graph).add_dependencies(reads[key]);
  }
}

}  // namespace keelson::checker
