// The files of a data directory, backups and recordings. The first line names the format. The input
// has only the content of a file, and this target adds the sizes and checksums.
#include <fmt/format.h>

#include "admin/backup/restore.h"
#include "core/base/packed.h"
#include "core/kv/command_summary.h"
#include "core/state/last_checkpoint.h"
#include "core/storage/sqlite_files.h"
#include "core/storage/sqlite_pages.h"
#include "core/storage/wal.h"
#include "core/storage/wal_format.h"
#include "net/recorder/replay.h"
#include "tests/fuzz/checks.h"
#include "tests/fuzz/small_world.h"

namespace keelson::fuzz {
namespace {

namespace wal_format = storage::wal_format;
namespace backup = admin::backup;

// Each part is the payload of a batch. An empty part begins a new segment.
void write_log(Disk& disk, std::string_view parts) {
  constexpr std::uint64_t kSalt = 7;
  *disk.create_directory("wal", kNever);
  std::uint64_t sequence = 1;
  for (std::uint32_t number = 1; !parts.empty(); ++number) {
    Bytes segment = wal_format::encode({number, kSalt, sequence});
    for (BytesView payload; !(payload = take_part(parts)).empty();) {
      Bytes batch = Bytes(wal_format::kBatchHeaderBytes, '\0').append(payload);
      wal_format::seal_batch(batch, {kSalt, number, segment.size()}, sequence++);
      segment += batch;
    }
    const auto file = *disk.open(wal_format::segment_path(number), OpenMode::create, kNever);
    *file->pwrite(segment, 0, kNever);
  }
}

Result<std::map<GroupId, storage::RecoveredGroup>> read_log(Env& env) {
  const storage::WalOptions options{.preallocate_bytes = 0,
                                    .large_entry_bytes = 32,
                                    .keeps_outlines = true,
                                    .summarize = kv::append_summary};
  TRY(const auto log, storage::Wal::open(env, options, kNever));
  env.scheduler.sleep_for(std::chrono::seconds(1));  // Meanwhile the log writes its outlines.
  return log->recovered();
}

// The first part damages one file of a log that has been read. That may cost the data of commands,
// but it never changes a vote or an entry unnoticed.
void check_log(std::string_view input) {
  SmallWorld().run([&](Env& env) {
    const BytesView damage = take_part(input);
    write_log(env.disk, input);
    auto before = read_log(env);
    if (!before) return;
    overwrite(env.disk, damage);
    const auto after = read_log(env);
    if (!after) return;
    for (const auto& [id, group] : *after) {
      storage::RecoveredGroup& expected = before->at(id);
      expected.damaged = group.damaged;
      for (std::size_t i = 0; i < group.entries.size(); ++i) {
        const raft::Entry& entry = group.entries[i];
        if (group.damaged.contains(entry.index)) expected.entries.at(i).data = entry.data;
      }
    }
    CHECK(*after == *before);
  });
}

// Each part is a frame: its kind and its body. A data frame has one record of a snapshot. The ends
// of a snapshot, a group and the file get the right body if they have none.
Bytes make_backup(std::string_view parts) {
  Bytes file;
  std::uint64_t file_checksum = 0, snapshot_checksum = 0, snapshot_bytes = 0;
  kv::SnapshotContent content;
  for (std::uint64_t frames = 0; !parts.empty(); ++frames) {
    Bytes frame(take_part(parts));
    if (frame == "\3\3") append_u64(frame, snapshot_checksum);
    if (frame.starts_with('\3') && frame.size() > 1) {
      const Bytes record = packed(frame.substr(1));
      snapshot_checksum = hash64(record, snapshot_checksum);
      snapshot_bytes += record.size();
      (void)content.put(record, nullptr);
      frame = '\3' + record;
    } else if (frame == "\4" && content.is_complete()) {
      frame += packed(snapshot_bytes, std::exchange(content, {}).digest());
      snapshot_checksum = snapshot_bytes = 0;
    } else if (frame == "\5") {
      append_u64(frame, frames);
    }
    frame = packed(static_cast<std::uint32_t>(frame.size() - 1)) + frame;
    file_checksum = hash64(frame, file_checksum);
    file += frame + packed(file_checksum);
  }
  return file;
}

bool is_backup(BytesView file, std::size_t piece) {
  backup::Reader reader(nullptr);
  for (std::size_t at = 0; at < file.size(); at += piece) {
    if (!reader.put(file.substr(at, piece))) return false;
  }
  return reader.finish().has_value();
}

// A restore gives the directory an identity exactly if it succeeds, and the log then opens.
void check_backup(std::string_view input) {
  const Bytes file = make_backup(input);
  const bool is_valid = is_backup(file, file.size());
  CHECK(is_valid == is_backup(file, 29));
  if (!is_valid) return;
  SmallWorld().run([&](Env& env) {
    admin::Restore restore(env, {"new", NodeId(1), Incarnation(1), {{NodeId(1), Incarnation(1)}}});
    const bool is_restored = restore.put(file) && restore.finish();
    CHECK(is_restored == storage::read_identity(env.disk, kNever)->has_value());
    CHECK(!is_restored || read_log(env));
  });
}

// Each part is the beginning of a page of SQLite. No value is larger than the file.
void check_pages(std::string_view input) {
  std::vector<Bytes> pages(1);
  while (!input.empty()) pages.emplace_back(take_part(input)).resize(SqliteFiles::kPageSize);
  const kv::ReadPage read = [&](std::uint32_t number) -> Result<Bytes> {
    return number < pages.size() ? pages[number] : Bytes();
  };
  CHECK(kv::read_page_use(read).has_value());
  *kv::walk_tree(read, 2, [&](const kv::SqliteRecord& record) {
    for (const kv::SqliteColumn& column : record.columns) {
      CHECK(column.bytes.size() <= pages.size() * SqliteFiles::kPageSize);
    }
  });
}

void check_identity(std::string_view lines) {
  auto read = storage::decode_identity(fmt::format("{}checksum {:016x}\n", lines, hash64(lines)));
  if (!read) return;
  read->format = storage::kDirectoryFormat;
  SmallWorld().run([&](Env& env) {
    if (!storage::write_identity(env.disk, *read, kNever)) return;
    CHECK(*storage::read_identity(env.disk, kNever) == *read);
  });
}

void check_checkpoint(std::string_view content) {
  check_round_trip(Bytes(content) + packed(hash64(content)), kv::LastCheckpoint::decode,
                   std::mem_fn(&kv::LastCheckpoint::encode));
}

// The corpus has a recording of this program, which gets each kind of answer.
void recorded_program(Env& env) {
  char room[8];
  CHECK(env.random.stream("dice")->below(6) < 6);
  (void)env.random.identifier();
  (void)env.disk.open("missing", OpenMode::existing, kNever);
  if (const auto file = env.disk.open("file", OpenMode::create, kNever)) {
    (void)(*file)->append_durably("bytes", 0, kNever);
    const auto count = (*file)->pread(room, 0, kNever);
    CHECK(!count || *count <= sizeof room);
  }
  (void)env.disk.list("", kNever);
  env.scheduler.sleep_for(std::chrono::milliseconds(1));
  const auto listener = env.network.listen("127.0.0.1:0");
  if (!listener) return;
  const auto client = env.network.connect((*listener)->address(), kNever);
  const auto server = (*listener)->accept(kNever);
  if (!client || !server || !(*client)->write("bytes", kNever)) return;
  const auto count = (*server)->read(room, kNever);
  CHECK(!count || *count <= sizeof room);
}

void check_recording(std::string_view bytes) {
  const MemoryFile file(bytes);
  const auto replay = recorder::Replay::open(file.path());
  if (!replay) return;
  const auto ignore = [](BytesView) {};
  CHECK((*replay)->run(recorded_program, ignore, ignore).span >= Duration::zero());
}

void check(std::string_view input) {
  check_named_format(input, {{"log", check_log},
                             {"backup", check_backup},
                             {"pages", check_pages},
                             {"identity", check_identity},
                             {"checkpoint", check_checkpoint},
                             {"recording", check_recording}});
}

}  // namespace
}  // namespace keelson::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  keelson::fuzz::check({reinterpret_cast<const char*>(data), size});
  return 0;
}
