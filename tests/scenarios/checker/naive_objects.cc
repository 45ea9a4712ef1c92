#include "tests/scenarios/checker/naive_objects.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <numeric>
#include <optional>
#include <random>
#include <set>
#include <utility>

#include "tests/scenarios/checker/checked_text.h"

namespace keelson::checker {

namespace {

using Integers = std::vector<int>;

bool is_set(const std::string& model) {
  return model.find("set") != std::string::npos;
}

bool has_result(const DrawnOperation& operation) {
  return operation.name == "read" || operation.name == "get" || operation.name == "dequeue";
}

Integers initial_contents(const std::string& model) {
  return model == "counter" ? Integers{0} : model == "bank" ? Integers{2, 3} : Integers{};
}

// Returns the result of the operation, or nothing if a cas finds another value.
std::optional<Integers> perform(const std::string& model, const DrawnOperation& operation,
                                Integers& contents) {
  const std::string& name = operation.name;
  const int argument = operation.argument;
  if (name == "cas" && contents != Integers{operation.expected}) return std::nullopt;
  if (name == "write" || name == "put" || name == "cas") contents = {argument};
  if (name == "delete") contents.clear();
  if (name == "enqueue") contents.push_back(argument);
  if (name == "transfer") contents = {contents[0] - argument, contents[1] + argument};
  if (name == "add" && model == "counter") contents[0] += argument;
  if (name == "add" && is_set(model) && std::ranges::count(contents, argument) == 0) {
    contents.insert(std::ranges::upper_bound(contents, argument), argument);
  }
  if (name != "dequeue" || contents.empty()) return has_result(operation) ? contents : Integers{};
  const int first = contents.front();
  contents.erase(contents.begin());
  return Integers{first};
}

class FaultyObject {
 public:
  FaultyObject(unsigned seed, const std::string& model)
      : random_(seed), model_(model), history_{model, {}, {}}, states_{initial_contents(model)} {}

  DrawnOperations draw() {
    std::vector<std::optional<std::size_t>> open(2 + below(4));
    const std::size_t count = 2 + std::max(below(5), below(5));
    std::size_t completed = 0;
    for (int time = 1; completed < count; ++time) {
      const std::size_t process = below(open.size());
      if (const auto number = std::exchange(open[process], std::nullopt)) {
        complete(history_.all[*number], static_cast<int>(process), time);
        ++completed;
      } else if (history_.all.size() < count) {
        open[process] = history_.all.size();
        invoke(static_cast<int>(process), time);
      }
    }
    return history_;
  }

 private:
  std::size_t below(std::size_t limit) { return random_() % limit; }
  int small() { return 1 + static_cast<int>(below(3)); }

  std::vector<std::string> names() const {
    if (model_ == "kv") return {"get", "get", "put", "put", "delete"};
    if (model_ == "queue") return {"enqueue", "dequeue"};
    if (model_ == "bank") return {"transfer", "read"};
    if (model_.ends_with("register")) return {"read", "read", "write", "write", "cas"};
    return {"add", "read"};
  }

  void invoke(int process, int time) {
    DrawnOperation operation{.name = names()[below(names().size())],
                             .argument = small(),
                             .expected = small(),
                             .invoked = time};
    if (model_ == "counter") operation.argument = small() * small() - 3;
    write(operation, process, "invoke");
    history_.all.push_back(operation);
  }

  void complete(DrawnOperation& operation, int process, int time) {
    Integers contents = states_[below(4) == 0 ? below(states_.size()) : states_.size() - 1];
    const std::optional<Integers> result = perform(model_, operation, contents);
    const std::size_t fate = result ? below(12) : 0;
    if (fate != 0 && fate != 2 && operation.name != "read") states_.push_back(contents);
    operation.result = result.value_or(Integers{});
    if (has_result(operation) && below(3) == 0) falsify(operation.result);
    operation.outcome = fate < 2 ? Outcome::fail : fate < 5 ? Outcome::unknown : Outcome::ok;
    operation.completed = time;
    write(operation, process, fate < 2 ? "fail" : fate < 5 ? "info" : "ok");
  }

  void falsify(Integers& result) {
    if (model_ == "counter" || model_ == "bank") {
      result[0] += small() - 2;
    } else if (!is_set(model_)) {
      result = {small()};
    } else if (below(4) == 0) {
      result.insert(result.end(), small());
    } else {
      // Any of the adds so far may show, which lets overlapping reads disagree.
      std::set<int> elements;
      for (const DrawnOperation& each : history_.all) {
        if (each.name == "add" && below(2) == 0) elements.insert(each.argument);
      }
      result.assign(elements.begin(), elements.end());
    }
    if (is_set(model_)) std::ranges::sort(result);
  }

  void write(const DrawnOperation& operation, int process, const char* type) {
    std::string value = operation.name == "delete" ? "nil" : std::to_string(operation.argument);
    if (operation.name == "cas") value = fmt::format("[{} {}]", operation.expected, value);
    if (has_result(operation)) {
      value = fmt::format("{}", fmt::join(operation.result, " "));
      value = value.empty()                        ? "nil"
              : is_set(model_) || model_ == "bank" ? "[" + value + "]"
                                                   : value;
    }
    history_.text += edn_event(process, type, operation.name, value + " :key :k");
  }

  std::mt19937 random_;
  const std::string model_;
  DrawnOperations history_;
  std::vector<Integers> states_;
};

bool precedes(const DrawnOperation& first, const DrawnOperation& second) {
  return first.outcome == Outcome::ok && first.completed < second.invoked;
}

bool has_valid_order(const std::string& model, const std::vector<DrawnOperation>& left,
                     const Integers& contents) {
  if (std::ranges::count(left, Outcome::ok, &DrawnOperation::outcome) == 0) return true;
  for (std::size_t i = 0; i < left.size(); ++i) {
    const DrawnOperation& next = left[i];
    const auto is_earlier = [&](const DrawnOperation& other) { return precedes(other, next); };
    if (next.outcome == Outcome::fail || std::ranges::any_of(left, is_earlier)) continue;
    Integers after = contents;
    const std::optional<Integers> result = perform(model, next, after);
    const bool is_ignored = model == "cas-register" && next.name == "read" && next.result.empty();
    if (next.outcome == Outcome::ok && !is_ignored && result != next.result) continue;
    std::vector<DrawnOperation> rest = left;
    rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(i));
    if (has_valid_order(model, rest, after)) return true;
  }
  return false;
}

// Returns true if some of the adds give the result. A fresh read has all that preceded it.
bool some_adds_explain(const DrawnOperations& history, const DrawnOperation& read, bool is_fresh) {
  Integers wanted = read.result;
  if (history.model == "set") wanted.erase(std::unique(wanted.begin(), wanted.end()), wanted.end());
  for (unsigned subset = 0; subset < 1U << history.all.size(); ++subset) {
    Integers contents = initial_contents(history.model);
    bool is_possible = true;
    for (std::size_t i = 0; i < history.all.size(); ++i) {
      const DrawnOperation& add = history.all[i];
      if (add.name != "add") continue;
      const bool is_in = (subset >> i & 1) != 0;
      if (is_in) perform(history.model, add, contents);
      is_possible &= is_in ? add.outcome != Outcome::fail && add.invoked < read.completed
                           : !is_fresh || !precedes(add, read);
    }
    if (is_possible && contents == wanted) return true;
  }
  return false;
}

bool read_is_allowed(const DrawnOperations& history, const std::vector<DrawnOperation>& reads,
                     const DrawnOperation& read) {
  if (history.model == "bank") {
    const auto sum = [](const Integers& all) { return std::accumulate(all.begin(), all.end(), 0); };
    return sum(read.result) == sum(reads.front().result) && std::ranges::min(read.result) >= 0;
  }
  if (history.model == "counter") return some_adds_explain(history, read, true);
  const bool is_last = read.invoked == reads.back().invoked;
  if (history.model == "set") {
    const bool is_after_adds = std::ranges::none_of(history.all, [&](const DrawnOperation& add) {
      return add.name == "add" &&
             (add.outcome == Outcome::ok ? add.completed : add.invoked) > read.invoked;
    });
    return some_adds_explain(history, read, is_last || is_after_adds);
  }
  const auto is_kept = [&](const DrawnOperation& earlier) {
    return !is_last || !precedes(earlier, read) ||
           std::ranges::includes(read.result, earlier.result);
  };
  return some_adds_explain(history, read, is_last) && std::ranges::all_of(reads, is_kept);
}

}  // namespace

DrawnOperations draw_operations(unsigned seed, const std::string& model) {
  return FaultyObject(seed, model).draw();
}

bool is_allowed(const DrawnOperations& history) {
  const std::set<std::string> read_by_read{"set", "set-full", "counter", "bank"};
  if (!read_by_read.contains(history.model)) {
    return has_valid_order(history.model, history.all, {});
  }
  std::vector<DrawnOperation> reads;
  for (const DrawnOperation& operation : history.all) {
    if (operation.name == "read" && operation.outcome == Outcome::ok) reads.push_back(operation);
  }
  return std::ranges::all_of(
      reads, [&](const DrawnOperation& read) { return read_is_allowed(history, reads, read); });
}

}  // namespace keelson::checker
