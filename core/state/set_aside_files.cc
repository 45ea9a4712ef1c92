// Tested by tests/core/node/damage_merge_test.cc and the scenario damaged_pages.
#include "core/state/set_aside_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

#include "core/state/set_aside_state.h"
#include "core/state/uncopied_flag.h"

namespace keelson::kv {

namespace {

constexpr const char* kUnreplaced = "UNREPLACED";
constexpr const char* kHeldDatabase = "state.db.unaccepted";
// The database goes first: without its -wal file it would be an older state than was promised.
constexpr const char* kStateFiles[] = {"state.db",         "state.db-wal", "DURABLE",
                                       "PAGES.0",          "PAGES.1",      LastCheckpoint::kName,
                                       UncopiedFlag::kName};
// A failing disk must not fill up with states, so the last suffix is used again.
constexpr std::array kSetAsideSuffixes{".damaged", ".damaged-2", ".damaged-3", ".damaged-4"};

using FileNames = std::set<std::string>;

Result<FileNames> names_in(Disk& disk, const std::string& folder, Deadline deadline) {
  const auto names = disk.list(folder, deadline);
  if (names) return FileNames(names->begin(), names->end());
  if (names.error().code == ErrorCode::not_found) return FileNames();
  return names.error();
}

std::size_t count_needed_states(const FileNames& names) {
  const auto is_there = [&](const std::string& suffix) {
    return names.contains("state.db" + suffix);
  };
  if (!names.contains(kUnreplaced)) return 0;
  return std::ranges::find_if_not(kSetAsideSuffixes, is_there) - kSetAsideSuffixes.begin();
}

// Backwards, a database goes before its other files. That matters only while UNREPLACED is there.
Result<void> remove_states(Disk& disk, const std::string& folder, FileNames& names,
                           std::string_view suffix, Deadline deadline) {
  for (const std::string& name : std::vector(names.rbegin(), names.rend())) {
    if (!name.contains(suffix)) continue;
    TRY(disk.remove(fmt::format("{}/{}", folder, name), deadline));
    names.erase(name);
    if (name.contains(".damaged-")) TRY(disk.sync_directory(folder, deadline));
  }
  return {};
}

Result<void> add_suffix(Env& env, const std::string& folder, const FileNames& names,
                        const char* suffix, Deadline deadline) {
  for (const std::string name : kStateFiles) {
    if (!names.contains(name) || names.contains(name + suffix)) continue;
    const std::string path = fmt::format("{}/{}", folder, name);
    TRY(env.disk.rename(path, path + suffix, deadline));
    env.log.event("kv", fmt::format("{} is set aside as {}{}", path, path, suffix));
    TRY(env.disk.sync_directory(folder, deadline));
  }
  return {};
}

// An unfinished recovery has applied entries to rows that were in doubt.
Result<bool> may_be_salvaged(DamagedDatabase& database, std::uint64_t store) {
  bool has_mark = false;
  const auto look = [&](const std::vector<DamagedDatabase::StoredRow>& rows) {
    for (const auto& row : rows) has_mark = has_mark || row.key == kMissingRangesRow;
    return Result<void>();
  };
  TRY(const std::vector<KeyRange> missing, database.read_rows(store, look));
  const auto hides_mark = [](const KeyRange& range) { return range.contains(kMissingRangesRow); };
  return has_mark || std::ranges::any_of(missing, hides_mark);
}

}  // namespace

Result<void> SetAsideFiles::add(Env& env, const std::string& folder, Deadline deadline) {
  TRY(FileNames names, names_in(env.disk, folder, deadline));
  if (!names.contains("state.db")) {
    TRY(finish_adding(env, folder, deadline));
    return {};
  }
  const std::size_t earlier = count_needed_states(names);
  const char* const suffix = kSetAsideSuffixes[std::min(earlier, kSetAsideSuffixes.size() - 1)];
  TRY(remove_states(env.disk, folder, names, suffix, deadline));
  if (earlier == 0) {
    TRY(env.disk.sync_directory(folder, deadline));
    TRY(env.disk.open(folder + "/" + kUnreplaced, OpenMode::create, deadline));
    TRY(env.disk.sync_directory(folder, deadline));
  }
  return add_suffix(env, folder, names, suffix, deadline);
}

Result<OldStates> SetAsideFiles::finish_adding(Env& env, const std::string& folder,
                                               Deadline deadline) {
  TRY(const FileNames names, names_in(env.disk, folder, deadline));
  const std::size_t count = count_needed_states(names);
  if (count > 0 && !names.contains("state.db")) {
    TRY(add_suffix(env, folder, names, kSetAsideSuffixes[count - 1], deadline));
  }
  const bool is_held = names.contains(kHeldDatabase);
  // A crash has interrupted hold(). The next add() would remove the held database's -wal file.
  if (is_held && count == 0 && names.contains(kUnreplaced)) {
    TRY(hold(env.disk, folder));
    TRY(release(env.disk, folder));
  }
  return OldStates{.is_kept = count > 0, .is_held = is_held};
}

Result<void> SetAsideFiles::release(Disk& disk, const std::string& folder) {
  TRY(FileNames names, names_in(disk, folder, Deadline::never()));
  TRY(remove_states(disk, folder, names, ".damaged-", Deadline::never()));
  if (names.contains(kUnreplaced)) TRY(disk.remove(folder + "/" + kUnreplaced, Deadline::never()));
  return disk.sync_directory(folder, Deadline::never());
}

// The first database goes first, because its name tells a start to keep the large values.
Result<void> SetAsideFiles::hold(Disk& disk, const std::string& folder) {
  TRY(const FileNames names, names_in(disk, folder, Deadline::never()));
  if (names.contains(kHeldDatabase) && count_needed_states(names) > 0) return {};
  for (std::size_t nth = 0; nth < kSetAsideSuffixes.size(); ++nth) {
    const std::string number = nth == 0 ? "" : fmt::format("-{}", nth + 1);
    for (const std::string name : kStateFiles) {
      if (!names.contains(name + kSetAsideSuffixes[nth])) continue;
      const std::string path = fmt::format("{}/{}", folder, name);
      TRY(disk.rename(path + kSetAsideSuffixes[nth], fmt::format("{}.unaccepted{}", path, number),
                      Deadline::never()));
      TRY(disk.sync_directory(folder, Deadline::never()));
    }
  }
  return {};
}

// The first database goes last, so that a start finishes this.
Result<void> SetAsideFiles::remove_held(Disk& disk, const std::string& folder) {
  TRY(FileNames names, names_in(disk, folder, Deadline::never()));
  if (names.erase(kHeldDatabase) == 0) return {};
  TRY(remove_states(disk, folder, names, ".unaccepted", Deadline::never()));
  TRY(disk.sync_directory(folder, Deadline::never()));
  TRY(disk.remove(fmt::format("{}/{}", folder, kHeldDatabase), Deadline::never()));
  return disk.sync_directory(folder, Deadline::never());
}

Result<void> SetAsideFiles::open(Env& env, Pacer& pacer, const std::string& folder,
                                 std::uint64_t large_bytes) {
  CHECK(states_.empty());
  TRY(const FileNames names, names_in(env.disk, folder, Deadline::never()));
  for (std::size_t nth = 0; nth < count_needed_states(names); ++nth) {
    State& state = states_.emplace_back(env, pacer, large_bytes);
    state.suffix = kSetAsideSuffixes[nth];
    TRY(state.database.open(folder, state.suffix));
    TRY(take_groups_of(state));
  }
  return {};
}

Result<void> SetAsideFiles::take_groups_of(State& state) {
  CHECK(&state == &states_.back());
  for (const auto& [id, row] : state.database.groups()) {
    if (sources_.contains(id)) {
      const raft::LogStart& known = sources_[id]->database.groups().at(id).label;
      if (std::pair(row.label.term, row.label.index) <= std::pair(known.term, known.index))
        continue;
    }
    if (states_.size() > 1) {
      TRY(const bool is_unsure, may_be_salvaged(state.database, row.store));
      if (is_unsure) continue;
    }
    sources_[id] = &state;
  }
  return {};
}

}  // namespace keelson::kv
