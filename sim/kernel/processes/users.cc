// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/processes/users.h"

#include <algorithm>
#include <vector>

#include "core/base/number.h"
#include "sim/kernel/files/file_system.h"

namespace keelson::packaged {

namespace {

std::vector<std::string> parts_of(const std::string& text, char separator) {
  std::vector<std::string> parts;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(separator, begin), text.size());
    parts.push_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  return parts;
}

// A missing file has no lines.
std::vector<std::vector<std::string>> lines_of(FileSystem& files, const std::string& path) {
  Bytes content;
  (void)files.read_whole(path, content);
  std::vector<std::vector<std::string>> lines;
  for (const std::string& line : parts_of(content, '\n')) lines.push_back(parts_of(line, ':'));
  return lines;
}

User make_user(unsigned id, unsigned group, const std::string& home) {
  User user{.home = home};
  user.credentials.user = {id, id, id, id};
  user.credentials.group = {group, group, group, group};
  if (id != 0) user.credentials.capabilities = {.effective = 0, .permitted = 0};
  return user;
}

std::optional<User> log_in(FileSystem& files, const std::string& name) {
  // name:password:user:group:comment:home:shell
  for (const auto& fields : lines_of(files, "/etc/passwd")) {
    if (fields.size() < 6 || (fields[0] != name && fields[2] != name)) continue;
    const auto id = parse_number<unsigned>(fields[2]);
    const auto group = parse_number<unsigned>(fields[3]);
    if (!id || !group) continue;
    User user = make_user(*id, *group, fields[5]);
    // name:password:group:members
    for (const auto& entry : lines_of(files, "/etc/group")) {
      if (entry.size() < 4) continue;
      const auto other = parse_number<unsigned>(entry[2]);
      if (other && std::ranges::count(parts_of(entry[3], ','), fields[0]) != 0) {
        user.credentials.groups.push_back(*other);
      }
    }
    return user;
  }
  if (const auto id = parse_number<unsigned>(name)) return make_user(*id, 0, "/");
  if (name == "root") return make_user(0, 0, "/root");
  return std::nullopt;
}

}  // namespace

std::optional<User> find_user(FileSystem& files, const std::string& name) {
  const std::size_t colon = name.find(':');
  std::optional<User> user = log_in(files, colon == 0 ? "root" : name.substr(0, colon));
  if (!user || colon == std::string::npos || colon + 1 == name.size()) return user;
  const std::optional<unsigned> group = find_group(files, name.substr(colon + 1));
  if (!group) return std::nullopt;
  user->credentials.group = {*group, *group, *group, *group};
  user->credentials.groups.clear();
  return user;
}

std::optional<unsigned> find_group(FileSystem& files, const std::string& name) {
  for (const auto& entry : lines_of(files, "/etc/group")) {
    if (entry.size() >= 3 && entry[0] == name) return parse_number<unsigned>(entry[2]);
  }
  return name == "root" ? 0 : parse_number<unsigned>(name);
}

}  // namespace keelson::packaged
