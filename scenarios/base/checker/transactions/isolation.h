// Isolation levels, by what they forbid.
#pragma once

#include <array>
#include <string_view>

#include "scenarios/base/checker/transactions/cycle_search.h"

namespace keelson::checker {

struct Isolation {
  std::string_view name;
  CycleKind worst = CycleKind::g0;  // Cycles up to this kind are forbidden.
  Order order = Order::none;

  bool forbids_dirty_reads() const { return worst >= CycleKind::g1c; }
  bool forbids_lost_updates() const { return worst >= CycleKind::g_single; }
  // A transaction reads at its start and writes at its commit, and others may commit in between.
  bool has_snapshots() const { return worst == CycleKind::g_nonadjacent; }
  // Adya's repeatable read does not say that a transaction sees its own writes.
  bool forbids_internal() const { return forbids_lost_updates() && name != "repeatable-read"; }
};

inline constexpr std::array kIsolations{
    Isolation{"read-uncommitted", CycleKind::g0},
    Isolation{"read-committed", CycleKind::g1c},
    Isolation{"repeatable-read", CycleKind::g2_item},
    Isolation{"snapshot-isolation", CycleKind::g_nonadjacent},
    Isolation{"strong-session-snapshot-isolation", CycleKind::g_nonadjacent, Order::process},
    Isolation{"strong-snapshot-isolation", CycleKind::g_nonadjacent, Order::real_time},
    Isolation{"serializable", CycleKind::g2_item},
    Isolation{"strong-session-serializable", CycleKind::g2_item, Order::process},
    Isolation{"strict-serializable", CycleKind::g2_item, Order::real_time},
};

// Returns null for an unknown name. The empty name stands for the strongest level.
constexpr const Isolation* find_isolation(std::string_view name) {
  for (const Isolation& level : kIsolations) {
    if (level.name == name) return &level;
  }
  return name.empty() ? &kIsolations.back() : nullptr;
}

}  // namespace keelson::checker
