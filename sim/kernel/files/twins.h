// Twins: files of the machine's disk that programs have mapped into their memory.
//
// A twin is a file in real memory with the same content, which the simulator and the programs
// share. What a program writes through descriptors goes into the twin at once. What it writes
// through memory goes to the disk when somebody asks for it: by msync(), fsync(), reading or
// truncating the file, or at an orderly end. A program that is killed loses the rest.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "sim/posix/kernel.h"
#include "sim/posix/regular_file.h"

namespace keelson::packaged {

using posix::Outcome;

class Kernel;

class Twins : public posix::MappedFiles {
 public:
  explicit Twins(Kernel& kernel) : kernel_(kernel) {}
  ~Twins() override;
  Twins(const Twins&) = delete;
  Twins& operator=(const Twins&) = delete;

  // Returns a descriptor of the simulator's own for the file's twin, which is made at first.
  // `is_written` says that a program may change it through memory. Suspends.
  Outcome twin_of(const std::shared_ptr<posix::RegularFile>& file, bool is_written);

  Outcome write_back(std::uint64_t number) override;
  void written(std::uint64_t number, BytesView octets, std::uint64_t offset) override;
  void truncated(std::uint64_t number, std::uint64_t size) override;
  // These do it for all files, and make them durable. Both suspend.
  Outcome write_back_all();
  Outcome sync_all();

 private:
  struct Twin {
    int descriptor = -1;
    bool is_written = false;
    std::shared_ptr<posix::RegularFile> file;
  };

  std::vector<std::uint64_t> written_files() const;

  Kernel& kernel_;
  std::map<std::uint64_t, Twin> twins_;  // By the files' inode numbers.
};

}  // namespace keelson::packaged
