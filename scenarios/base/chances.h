// Chances: shares out among the seeds the moments at which a fault could strike.
//
// A fault that is drawn when its chance comes must get rarer as the run goes on, so the start of a
// run gets nearly all faults. Here a baseline run lists the chances first, and a seed's number then
// says which of them are its own. This decides only how likely a fault is. The fault itself is
// still a choice, so a replay does not depend on the list.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/findings.h"

namespace keelson::scenarios {

// A new kind needs a row in the table of chances.cc.
enum class ChanceKind : std::uint8_t { power_loss, request, thread, process };
inline constexpr std::size_t kChanceKinds = 4;
inline constexpr std::uint32_t kOutcomesOfPowerLoss = 4;

struct Chance {
  ChanceKind kind;
  // Another run finds the chance again as the nth of this series, so the name has nothing random.
  std::string_view series;
  // Each site of a series gets the same attention, however often it is visited.
  std::string_view site = {};
  // Such chances are shared out only if the kind has at most one other chance.
  bool is_last_resort = false;
};

struct Decision {
  // A blind run has no list, or ignores it to reach what happens only after a fault.
  enum class Verb : std::uint8_t { spare, strike, draw_blindly };
  Verb verb = Verb::spare;
  std::uint32_t outcome = 0;  // Which of the kind's outcomes a strike is to have.

  // Returns the probability, in a million, with which to draw the fault. A replay is blind, and can
  // strike only where the rate is not 0.
  std::uint32_t rate(std::uint32_t if_blind, std::uint32_t if_struck = 1'000'000) const;
};

// The chances of one kind that the baseline has met. Each takes four bytes.
class ChanceList {
 public:
  struct Site {
    std::string series;
    bool is_last_resort = false;
    std::vector<std::uint32_t> visits = {};  // Their positions in the series.
    std::uint64_t first_number = 0;
  };

  ChanceList() = default;
  explicit ChanceList(std::vector<Site> sites) : sites_(std::move(sites)) {}
  const std::vector<Site>& all_sites() const { return sites_; }

  void add(const Chance& chance, std::uint32_t nth);
  // Call it once, after the last add().
  void close();

  std::uint64_t size() const { return size_; }
  std::uint64_t sites() const { return sites_.size(); }
  std::uint32_t length_of(std::string_view series) const;

  // Chances are numbered from 0, site by site.
  struct Range {
    std::uint64_t first;
    std::uint64_t count;
  };
  Range numbers_of(std::uint64_t site) const;
  // Returns the series of a chance, and its position there.
  std::pair<std::string, std::uint32_t> find(std::uint64_t number) const;

 private:
  std::vector<Site> sites_;  // In the order of their first visits.
  std::map<std::string, std::size_t> positions_;
  std::map<std::string, std::uint32_t, std::less<>> lengths_;
  std::uint64_t size_ = 0;
};

// It is blind until it is told otherwise.
class Chances {
 public:
  // These two carry the lists of a baseline to another process.
  using Lists = std::vector<std::vector<ChanceList::Site>>;  // By kind.
  Lists lists() const;
  static Chances of_lists(const Lists& lists);

  // These three say what the following runs are.
  void begin_baseline() { is_baseline_ = true; }
  void end_baseline();
  void share_for(std::optional<std::uint64_t> seed);  // Without a seed they are blind.

  void begin_run();
  Decision meet(const Chance& chance);

  bool is_baseline() const { return is_baseline_; }
  bool is_blind(ChanceKind kind) const;
  std::uint64_t count(ChanceKind kind) const;
  // Returns what the last run has struck, by the names of the kinds that have chances.
  std::map<std::string, Coverage> coverage() const;

 private:
  struct Series {
    std::uint32_t met = 0;
    std::map<std::uint32_t, std::uint64_t> due;  // Numbers as in Coverage::struck, by position.
  };
  struct OfKind {
    ChanceList list;
    bool is_blind = true;
    std::uint64_t unlisted = 0;  // The run has met so many chances that the baseline had not.
    std::map<std::string, Series, std::less<>> series;
    std::set<std::uint64_t> struck;
  };

  bool is_baseline_ = false;
  std::uint64_t seed_ = 0;
  std::array<OfKind, kChanceKinds> kinds_;
};

}  // namespace keelson::scenarios
