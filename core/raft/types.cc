#include "core/raft/types.h"

#include <algorithm>

#include "core/base/check.h"

namespace keelson::raft {

const char* name_of(Role role) {
  switch (role) {
    case Role::follower: return "follower";
    case Role::pre_candidate: return "pre-candidate";
    case Role::candidate: return "candidate";
    case Role::leader: return "leader";
  }
  CHECK(false && "not a role");
  return "";
}

std::size_t Configuration::voters_count() const {
  return static_cast<std::size_t>(
      std::count_if(members.begin(), members.end(),
                    [](const auto& member) { return member.second.is_voter; }));
}

std::size_t bytes_of(const std::vector<Entry>& entries) {
  std::size_t bytes = 0;
  for (const Entry& entry : entries) bytes += entry.data.size();
  return bytes;
}

std::size_t bytes_of(const EntryViews& entries) {
  std::size_t bytes = 0;
  for (const EntryView& entry : entries) bytes += entry.data.size();
  return bytes;
}

EntryViews views_of(const std::vector<Entry>& entries) {
  EntryViews views;
  views.reserve(entries.size());
  for (const Entry& entry : entries) views.push_back(EntryView::of(entry));
  return views;
}

std::vector<Entry> copies_of(const EntryViews& entries) {
  std::vector<Entry> copies;
  copies.reserve(entries.size());
  for (const auto& [term, index, kind, data] : entries) {
    copies.push_back({term, index, kind, Bytes(data)});
  }
  return copies;
}

const Member* Configuration::find(NodeId id) const {
  if (const auto found = members.find(id); found != members.end()) return &found->second;
  const auto found = outgoing.find(id);
  return found == outgoing.end() ? nullptr : &found->second;
}

bool Configuration::is_voter(NodeId id) const {
  const auto found = members.find(id);
  return (found != members.end() && found->second.is_voter) || outgoing.contains(id);
}

std::vector<NodeId> Configuration::nodes() const {
  std::vector<NodeId> ids;
  ids.reserve(members.size() + outgoing.size());
  for (const auto& [id, member] : members) ids.push_back(id);
  for (const auto& [id, member] : outgoing) {
    if (!members.contains(id)) ids.push_back(id);
  }
  return ids;
}

namespace {

std::string list_members(const std::map<NodeId, Member>& members) {
  std::string text;
  for (const auto& [id, member] : members) {
    if (!text.empty()) text += ' ';
    text += member.is_voter ? to_string(id) : "[" + to_string(id) + "]";
  }
  return text.empty() ? "nobody" : text;
}

}  // namespace

std::string describe(const Configuration& configuration) {
  const std::string members = list_members(configuration.members);
  return configuration.is_joint() ? list_members(configuration.outgoing) + " -> " + members
                                  : members;
}

}  // namespace keelson::raft
