// Folder: the read-only files that a program comes with.
//
// A folder that has a dynamic loader of its own is a whole system, such as an unpacked image.
// Another one is an unpacked package, and what it lacks is taken from this computer.
#pragma once

#include <string>
#include <vector>

namespace keelson::packaged {

class Folder {
 public:
  // "/" is this computer itself.
  explicit Folder(const std::string& root);

  // Where that file is on this computer, or would be if it were there.
  std::string on_host(const std::string& path) const;
  // All places on this computer whose files are in that directory, the first to win first.
  std::vector<std::string> places_of(const std::string& directory) const;
  // The loader by which a program of this folder has to be executed, as its path on this computer.
  // Empty: the real kernel finds the right one, or the program needs none.
  std::string loader_for(const std::string& path) const;

 private:
  std::string root_;  // Without "/" at its end.
  bool is_whole_;
};

}  // namespace keelson::packaged
