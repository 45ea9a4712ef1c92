// CopyCensus: knows which disks have a good copy of each row and each log entry, while disks are
// damaged. It is taken from healthy nodes, and from then on goes only by the bytes of their files.
// Where it is in doubt, it counts a copy as damaged, so it never demands too much.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/kv/rows.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

class CopyCensus {
 public:
  enum class Structure { value, page, log, other };
  using Facts = std::set<std::size_t>;  // Rows and entries, by numbers that the census gives them.

  // Damage anywhere in these bytes costs the node its copies of these facts.
  struct Spot {
    Structure structure;
    std::string path;
    sim::ByteRange bytes;
    Facts facts;
  };

  // Nodes count from 0, in the order of these calls. REQUIRES: `files` are not newer than `rows`.
  void add_node(const sim::DiskContent& files, const std::map<GroupId, std::vector<kv::Row>>& rows);

  const std::vector<Spot>& spots(std::size_t node) const { return nodes_[node].spots; }
  // Returns the facts of which the node still has a good copy.
  const Facts& copies(std::size_t node) const { return nodes_[node].copies; }
  // Returns those of the facts whose last good copy is on this node.
  Facts last_copies(std::size_t node, const Facts& facts) const;
  void lose(std::size_t node, const Facts& facts);
  // Returns null for an entry.
  const kv::Row* row_of(std::size_t fact) const;

 private:
  struct Replica {
    Facts rows;
    Facts copies;
    std::vector<Spot> spots;
  };

  std::size_t number_of(const Bytes& name);
  void add_pages(Replica& node, const std::string& path, BytesView file) const;
  void add_values(Replica& node, const std::string& path, BytesView file) const;
  void add_batches(Replica& node, const std::string& path, BytesView file);
  Facts entries_in(BytesView payload);

  std::map<Bytes, std::size_t> numbers_;
  std::map<std::size_t, kv::Row> rows_;
  std::vector<Replica> nodes_;
};

}  // namespace keelson::scenarios
