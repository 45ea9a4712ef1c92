// Tested by tests/core/state/damaged_database_test.cc.
#include "core/state/damaged_pages.h"

#include <algorithm>

#include "core/runtime/bad_sectors.h"
#include "core/state/uncopied_flag.h"

namespace keelson::kv {

namespace {

// Passes on an error that says nothing about the stored bytes, so that it costs no row.
template <typename T>
Result<void> unless_damaged(const Result<T>& result) {
  if (result || result.error().code == ErrorCode::corrupt) return {};
  return result.error();
}

// SQLite's pointer map has five bytes for each of the pages up to its next part.
bool is_pointer_map(std::uint32_t number) {
  return number % ((SqliteFiles::kPageSize - SqliteFiles::kPageReserved) / 5 + 1) == 2;
}

// Drops what opening a database writes. A bad sector reads as zeros, and so fails only its page.
class UnchangedFile final : public File {
 public:
  // Without a file it is empty.
  explicit UnchangedFile(std::unique_ptr<File> file) : file_(std::move(file)) {}

  Result<std::size_t> pread(std::span<char> into, std::uint64_t at, Deadline deadline) override {
    std::vector<std::uint64_t> bad;
    return file_ ? read_around_bad_sectors(*file_, into, at, bad, deadline) : std::size_t{0};
  }
  Result<std::uint64_t> size() override { return file_ ? file_->size() : std::uint64_t{0}; }
  Result<void> pwrite(BytesView, std::uint64_t, Deadline) override { return {}; }
  Result<void> sync(Deadline) override { return {}; }
  Result<void> truncate(std::uint64_t, Deadline) override { return {}; }
  Result<void> discard(std::uint64_t, std::uint64_t, Deadline) override { return {}; }

 private:
  const std::unique_ptr<File> file_;
};

// Opens files under their names without the suffix, and allows nothing else.
class UnchangedFiles final : public Disk {
 public:
  UnchangedFiles(Disk& disk, std::string suffix) : disk_(disk), suffix_(std::move(suffix)) {}

  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode,
                                     Deadline deadline) override {
    auto opened = disk_.open(path + suffix_, mode, deadline);
    if (!opened && opened.error().code != ErrorCode::not_found) return opened;
    std::unique_ptr<File> file = opened ? *std::move(opened) : nullptr;
    return std::unique_ptr<File>(std::make_unique<UnchangedFile>(std::move(file)));
  }
  Result<void> rename(const std::string&, const std::string&, Deadline) override { return no(); }
  Result<void> remove(const std::string&, Deadline) override { return no(); }
  Result<void> create_directory(const std::string&, Deadline) override { return no(); }
  Result<std::vector<std::string>> list(const std::string&, Deadline) override { return no(); }
  Result<void> sync_directory(const std::string&, Deadline) override { return no(); }
  Result<std::uint64_t> free_bytes() override { return no(); }

 private:
  static Error no() { return {ErrorCode::unsupported, "these files are only read"}; }

  Disk& disk_;
  const std::string suffix_;
};

}  // namespace

Result<void> DamagedPages::open(const std::string& folder, const std::string& suffix) {
  CHECK(wal_ == nullptr);
  UnchangedFiles disk(env_.disk, suffix);
  TRY(open_files(disk, folder));
  TRY(may_be_older_than_log_, UncopiedFlag::is_in(env_.disk, folder, suffix));
  TRY(const bool is_wal_whole, read_frames());
  if (!is_wal_whole) return do_without_wal(disk, folder);
  TRY(load_checksums(disk, folder, mark_ ? mark_->pages_root : std::nullopt));
  use_frames_after(0);
  return find_pages_in_use();
}

Result<void> DamagedPages::open_files(Disk& disk, const std::string& folder) {
  const Deadline never = Deadline::never();
  auto files = SqliteFiles::open(disk, folder + "/state.db", SqliteFiles::Purpose::use, {}, never);
  TRY(unless_damaged(files));
  if (files) {
    files_ = *std::move(files);
    files_->set_pacer(pacer_);
    files_->rescue_pages([](std::span<char>, std::uint64_t) -> Result<void> {
      return Error{ErrorCode::corrupt, "more than one bit is wrong"};
    });
    TRY(file_bytes_, files_->database_size());
  }
  TRY(wal_, disk.open(folder + "/state.db-wal", OpenMode::existing, never));
  const auto mark = MarkFile::open(disk, folder + "/DURABLE", never);
  TRY(unless_damaged(mark));
  if (mark) mark_ = (*mark)->mark();
  TRY(const auto last, disk.open(folder + "/" + LastCheckpoint::kName, OpenMode::existing, never));
  TRY(const std::uint64_t size, last->size());
  Bytes bytes(size, '\0');
  TRY(last->pread(bytes, 0, never));
  checkpoint_ = LastCheckpoint::decode(bytes);
  return {};
}

// Returns false if it lacks a frame that a checkpoint may have copied.
Result<bool> DamagedPages::read_frames() {
  const bool is_marked = mark_ && (mark_->pages_root || mark_->wal.frames > 0);
  auto salt = is_marked ? std::optional(mark_->wal.salt) : std::nullopt;
  TRY(frames_, read_wal_frames(*wal_, salt, pacer_));
  if (checkpoint_ && checkpoint_->wal.salt == salt) copied_frames_ = checkpoint_->wal.frames;
  std::size_t whole = 0;
  std::size_t last_commit = 0;
  bool has_hole = false;
  for (std::size_t i = 0; i < frames_.size(); ++i) {
    has_hole = has_hole || frames_[i].page == 0;
    if (frames_[i].commits) last_commit = i + 1;
    if (!has_hole) whole = last_commit;
  }
  const std::size_t durable = std::max(copied_frames_, is_marked ? mark_->wal.frames : last_commit);
  frames_.resize(std::max(whole, durable));
  CHECK(copied_frames_ <= frames_.size());
  return whole >= durable && (mark_ || whole > 0);
}

Result<bool> DamagedPages::load_checksums(Disk& disk, const std::string& folder,
                                          std::optional<std::uint64_t> root) {
  const auto loaded = checksums_.load(disk, folder, root, Deadline::never());
  TRY(unless_damaged(loaded));
  if (!loaded) checksums_ = {};
  return loaded && root;
}

Result<void> DamagedPages::do_without_wal(Disk& disk, const std::string& folder) {
  if (checkpoint_) {
    TRY(const bool has_checksums, load_checksums(disk, folder, checkpoint_->pages_root));
    use_ = checkpoint_->use;
    // Frames are marked before a checkpoint copies them.
    if (mark_ && mark_->wal == checkpoint_->wal) return {};
    if (has_checksums) {
      TRY(const bool is_unchanged, is_file_unchanged());
      is_mixed_ = !is_unchanged;
      if (is_mixed_) use_frames_after(copied_frames_);
      return {};
    }
  }
  // The mark has the checksums of the moment at which the -wal file began.
  TRY(load_checksums(disk, folder, mark_ ? mark_->pages_root : std::nullopt));
  use_ = {pages_in_file()};
  TRY(const bool is_unchanged, is_file_unchanged());
  is_mixed_ = !is_unchanged;
  if (!is_mixed_) return find_pages_in_use();
  // The log may have been cut after the frames that were copied, and would not say which of their
  // rows are outdated.
  TRY(const std::size_t first, first_uncopied_frame());
  std::fill_n(frames_.begin(), first, WalFrame());
  if (first == frames_.size()) checksums_ = {};
  use_frames_after(first);
  return find_pages_in_use();
}

// A table without any checksum proves nothing.
Result<bool> DamagedPages::is_file_unchanged() {
  bool has_checksum = false;
  for (std::uint32_t number = 1; number <= use_.count; ++number) {
    if (!use_.has(number) || checksums_.get(number - 1) == 0) continue;
    TRY(const Bytes page, read_file(number));
    if (page.empty() || has_changed(number, page)) return false;
    has_checksum = true;
  }
  return has_checksum;
}

// Returns where the first transaction begins that is known not to be in the database file.
Result<std::size_t> DamagedPages::first_uncopied_frame() {
  constexpr std::size_t kContentBytes = SqliteFiles::kPageSize - SqliteFiles::kPageReserved;
  constexpr std::uint32_t kRootOfGroups = 3;
  std::size_t begin = 0;
  for (std::size_t i = 0; i < frames_.size(); ++i) {
    const std::uint32_t number = frames_[i].page;
    if (number == 0) continue;
    // A transaction writes its pages in their order.
    if (i > 0 && frames_[i - 1].page == 0 && number <= kRootOfGroups) begin = i;
    TRY(const Bytes logged, read({number, i + 1}));
    TRY(const Bytes stored, read_file(number));
    const bool is_as_before =
        !stored.empty() && checksums_.get(number - 1) != 0 && !has_changed(number, stored);
    if (is_as_before && !stored.starts_with(logged.substr(0, kContentBytes))) return begin;
    if (frames_[i].commits) begin = i + 1;
  }
  return frames_.size();
}

// Each change to the list of free pages also changes page 1.
Result<void> DamagedPages::find_pages_in_use() {
  TRY(std::optional<PageUse> use, read_page_use(newest()));
  const bool is_checkpoint_recent =
      checkpoint_ &&
      (copied_frames_ > 0 || (mark_ && mark_->pages_root == checkpoint_->pages_root));
  if (!use && !is_mixed_ && is_checkpoint_recent && newest_image(1).frame <= copied_frames_) {
    use = checkpoint_->use;
  }
  knows_all_pages_ = use.has_value();
  if (use) {
    use_ = *std::move(use);
    return {};
  }
  use_ = {std::max(pages_in_file(), newest_frames_.empty() ? 0 : newest_frames_.rbegin()->first)};
  for (std::uint32_t number = 1; number <= use_.count; ++number) use_.free.insert(number);
  const auto reach = [this](std::uint32_t number) {
    use_.free.erase(number);
    return read(newest_image(number));
  };
  // The roots of groups, rows, keys and tokens follow each other.
  TRY(const std::uint32_t first, first_root());
  for (std::uint32_t root = first; root < first + 4; ++root) {
    TRY(walk_tree(reach, root, [](const SqliteRecord&) {}));
  }
  return {};
}

// A database from before 0.6.0 has no pointer map, which would be page 2 and begin with a 1.
Result<std::uint32_t> DamagedPages::first_root() {
  TRY(const Bytes second, read(newest_image(2)));
  return second.empty() || second.front() == 1 ? 3U : 2U;
}

void DamagedPages::use_frames_after(std::size_t first) {
  CHECK(newest_frames_.empty() && first <= frames_.size());
  for (std::size_t i = first; i < frames_.size(); ++i) newest_frames_[frames_[i].page] = i + 1;
}

DamagedPages::Image DamagedPages::newest_image(std::uint32_t number) const {
  const auto found = newest_frames_.find(number);
  return {number, found == newest_frames_.end() ? 0 : found->second};
}

std::uint32_t DamagedPages::pages_in_file() const {
  return static_cast<std::uint32_t>(file_bytes_ / SqliteFiles::kPageSize);
}

bool DamagedPages::has_changed(std::uint32_t number, BytesView page) const {
  const std::uint32_t known = checksums_.get(number - 1);
  return !page.empty() && known != 0 && known != SqliteFiles::checksum_in(page);
}

Result<Bytes> DamagedPages::read_file(std::uint32_t number) {
  CHECK(number > 0);
  return files_ == nullptr ? Bytes() : files_->page_if_whole(number);
}

Result<Bytes> DamagedPages::read(const Image& image) {
  if (image.frame == 0) {
    TRY(Bytes page, read_file(image.page));
    // Unless a checkpoint has begun, another version is an older one: the disk has lost a write.
    if (!is_mixed_ && has_changed(image.page, page)) page.clear();
    return page;
  }
  pacer_.yield_if_due();
  const WalFrame& frame = frames_.at(image.frame - 1);
  CHECK(frame.page == image.page);
  Bytes page(SqliteFiles::kPageSize, '\0');
  TRY(wal_->pread(page, frame.offset, Deadline::never()));
  if (hash64(page) != frame.hash) page.clear();
  return page;
}

Result<Bytes> DamagedPages::read_consistent(std::uint32_t number) {
  if (!is_mixed_) return read(newest_image(number));
  TRY(Bytes page, read_file(number));
  if (!use_.has(number) || has_changed(number, page)) page.clear();
  return page;
}

Result<std::size_t> DamagedPages::for_each(
    const std::function<Result<void>(const Image&, BytesView)>& visit) {
  TRY(const std::uint32_t first, first_root());
  const auto offer = [&](const Image& image, BytesView page) {
    return first > 2 && is_pointer_map(image.page) ? Result<void>() : visit(image, page);
  };
  std::size_t lost = knows_all_pages_ ? 0 : use_.count;
  for (std::uint32_t number = 1; number <= std::max(use_.count, pages_in_file()); ++number) {
    const Image image = is_mixed_ ? Image{number} : newest_image(number);
    TRY(const Bytes page, read(image));
    const bool is_new = is_mixed_ && (number > use_.count || has_changed(number, page));
    const bool has_frame = is_mixed_ && newest_frames_.contains(number);
    // Only the checkpoint's note tells whether an older version was in use since then.
    if (checkpoint_ ? !use_.has(number) && !is_new : !use_.has(number) || has_frame) continue;
    TRY(offer(image, page));
    const bool may_be_root = !is_mixed_ && first > 2 && number <= kLastRoot;
    if (page.empty() && !is_new && !may_be_root && !has_frame) ++lost;
  }
  for (std::size_t i = copied_frames_; is_mixed_ && i < frames_.size(); ++i) {
    const Image image{frames_[i].page, i + 1};
    TRY(const Bytes page, read(image));
    if (page.empty()) ++lost;
    TRY(offer(image, page));
  }
  return lost;
}

}  // namespace keelson::kv
