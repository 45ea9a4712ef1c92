// Says what damage to each byte of a node's disk would cost, at any moment. It goes only by the
// bytes of the files. Where it is in doubt, it names the higher cost.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "core/kv/command.h"
#include "core/raft/types.h"
#include "sim/choices.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

using EntryName = std::tuple<GroupId, raft::LogIndex, raft::Term>;

// A node loses its copies of these.
struct DamageCost {
  enum Part : std::uint8_t {
    kTable = 1,
    kIndex = 2,
    kOriginal = 4,  // The log, or a small file that has a copy.
    kCopy = 8,
    kState = kTable | kIndex,       // Nothing shows any more which rows there were.
    kPromises = kOriginal | kCopy,  // The node may not know what it has promised.
  };

  void add(const DamageCost& other);
  bool has(Part part) const { return (parts & part) == part; }

  unsigned parts = 0;
  std::set<Bytes> rows = {};
  std::set<EntryName> entries = {};
  std::set<Bytes> logged_rows = {};  // The entries write these rows.
};

struct Spot {
  std::string path;
  sim::ByteRange bytes;
  DamageCost cost;
};

// A value is large, and lies in a file of values. A page is a leaf of the rows or of their index.
enum class Structure { value, page, log, other };
using KeysOfValues = std::map<Bytes, std::set<Bytes>>;

// The last batch of the log is no spot, because damage there cannot be told from a torn write.
std::vector<Spot> find_spots(const sim::SimDisk& disk, Structure structure,
                             const KeysOfValues& large_values);

// These name the files that have the bytes or the entry now, for the report of a failure.
std::string files_with(const sim::SimDisk& disk, BytesView bytes);
std::string files_with(const sim::SimDisk& disk, const EntryName& entry);
// A short value is too common to be looked for, so its key stands for it.
std::string files_with_row(const sim::SimDisk& disk, BytesView key, BytesView value);

// An injury begins in one spot, and may reach into its neighbours.
struct Injury : Spot {
  sim::HarmKind kind;

  // Returns false if the bytes are being written, or stay as they were.
  bool inflict(sim::SimDisk& disk) const {
    return disk.harm_at(kind, path, bytes.begin, bytes.size()).has_value();
  }
};

// REQUIRES: `spots` came from one call of find_spots(), and have `aim`.
Injury draw_injury(sim::ChoiceStream& chance, const std::vector<Spot>& spots, const Spot& aim);

// Returns the rows that the data of a command may write.
std::vector<kv::Mutation> mutations_in(BytesView command);

}  // namespace keelson::scenarios
