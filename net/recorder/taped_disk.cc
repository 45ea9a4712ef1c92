// Tested by tests/net/recorder/recorder_test.cc.
#include "net/recorder/taped_disk.h"

#include <utility>

namespace keelson::recorder {

namespace {

class TapedFile final : public File {
 public:
  TapedFile(Tape& tape, std::unique_ptr<File> real, std::string path)
      : tape_(tape), real_(std::move(real)), path_(std::move(path)), number_(tape.next_object()) {}
  ~TapedFile() override { tape_.note(call(CallKind::close_file, std::nullopt)); }

  Result<std::size_t> pread(std::span<char> into, std::uint64_t offset,
                            Deadline deadline) override {
    return tape_.ask<std::size_t>(
        call(CallKind::pread, deadline, offset, into.size()),
        [&] { return real_->pread(into, offset, deadline); },
        [&](std::size_t& count) {
          tape_.keep_at_most(count, into.size());
          tape_.keep_octets(into.first(count));
        });
  }

  Result<void> pwrite(BytesView bytes, std::uint64_t offset, Deadline deadline) override {
    Call pwrite = call(CallKind::pwrite, deadline, offset);
    pwrite.octets = bytes;
    return tape_.ask(pwrite, [&] { return real_->pwrite(bytes, offset, deadline); });
  }

  Result<void> sync(Deadline deadline) override {
    return tape_.ask(call(CallKind::sync, deadline), [&] { return real_->sync(deadline); });
  }

  Result<void> truncate(std::uint64_t size, Deadline deadline) override {
    return tape_.ask(call(CallKind::truncate, deadline, 0, size),
                     [&] { return real_->truncate(size, deadline); });
  }

  Result<std::uint64_t> size() override {
    return tape_.ask<std::uint64_t>(
        call(CallKind::size, std::nullopt), [&] { return real_->size(); },
        [&](std::uint64_t& octets) { tape_.keep(octets); });
  }

  Result<void> discard(std::uint64_t offset, std::uint64_t length, Deadline deadline) override {
    return tape_.ask(call(CallKind::discard, deadline, offset, length),
                     [&] { return real_->discard(offset, length, deadline); });
  }

 private:
  Call call(CallKind kind, std::optional<Deadline> deadline, std::uint64_t offset = 0,
            std::uint64_t amount = 0) const {
    return {.kind = kind,
            .object = number_,
            .offset = offset,
            .amount = amount,
            .deadline = deadline,
            .name = path_};
  }

  Tape& tape_;
  const std::unique_ptr<File> real_;
  const std::string path_;
  const std::uint64_t number_;
};

}  // namespace

Result<std::unique_ptr<File>> TapedDisk::open(const std::string& path, OpenMode mode,
                                              Deadline deadline) {
  const Call open{.kind = CallKind::open,
                  .amount = mode == OpenMode::create ? 1u : 0u,
                  .octets = path,
                  .deadline = deadline};
  TRY(auto file, tape_.ask<std::unique_ptr<File>>(
                     open, [&] { return real_->open(path, mode, deadline); }, [](auto&) {}));
  return std::unique_ptr<File>(new TapedFile(tape_, std::move(file), path));
}

Result<void> TapedDisk::rename(const std::string& from, const std::string& to, Deadline deadline) {
  const std::string both = from + " -> " + to;
  return tape_.ask({.kind = CallKind::rename, .octets = both, .deadline = deadline},
                   [&] { return real_->rename(from, to, deadline); });
}

Result<void> TapedDisk::remove(const std::string& path, Deadline deadline) {
  return tape_.ask({.kind = CallKind::remove, .octets = path, .deadline = deadline},
                   [&] { return real_->remove(path, deadline); });
}

Result<void> TapedDisk::create_directory(const std::string& path, Deadline deadline) {
  return tape_.ask({.kind = CallKind::create_directory, .octets = path, .deadline = deadline},
                   [&] { return real_->create_directory(path, deadline); });
}

Result<std::vector<std::string>> TapedDisk::list(const std::string& path, Deadline deadline) {
  const Call list{.kind = CallKind::list, .octets = path, .deadline = deadline};
  return tape_.ask<std::vector<std::string>>(
      list, [&] { return real_->list(path, deadline); },
      [&](std::vector<std::string>& names) {
        std::uint64_t count = names.size();
        tape_.keep(count);
        for (std::uint64_t i = 0; i < count && !tape_.is_over(); ++i) {
          if (tape_.plays()) names.emplace_back();
          tape_.keep(names[i]);
        }
      });
}

Result<void> TapedDisk::sync_directory(const std::string& path, Deadline deadline) {
  return tape_.ask({.kind = CallKind::sync_directory, .octets = path, .deadline = deadline},
                   [&] { return real_->sync_directory(path, deadline); });
}

Result<std::uint64_t> TapedDisk::free_bytes() {
  return tape_.ask<std::uint64_t>(
      {.kind = CallKind::free_bytes}, [&] { return real_->free_bytes(); },
      [&](std::uint64_t& octets) { tape_.keep(octets); });
}

}  // namespace keelson::recorder
