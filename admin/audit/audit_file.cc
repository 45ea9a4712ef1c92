// Tested by tests/admin/nodes/audit_file_test.cc, and the storm's part admin.
#include "admin/audit/audit_file.h"

#include <boost/json.hpp>
#include <ranges>
#include <string_view>

#include "admin/requests/json_body.h"

namespace keelson::admin {

namespace {

constexpr const char* kNewerFile = "audit.jsonl";
constexpr const char* kOlderFile = "audit.old.jsonl";

constexpr std::pair<const char*, std::string AuditRecord::*> kStoredTexts[] = {
    {"who", &AuditRecord::who},       {"role", &AuditRecord::role},
    {"method", &AuditRecord::method}, {"path", &AuditRecord::path},
    {"from", &AuditRecord::from},     {"forwarded_from", &AuditRecord::forwarded_from},
    {"id", &AuditRecord::request_id}, {"target", &AuditRecord::target}};

// The line break comes first, because the last line may be torn.
Bytes stored_line(const AuditRecord& record) {
  boost::json::object line{
      {"at_ms", record.at_ms}, {"status", record.status}, {"took_ns", record.took.count()}};
  for (const auto& [name, text] : kStoredTexts) line[name] = record.*text;
  return '\n' + boost::json::serialize(line);
}

AuditRecord stored_record(const boost::json::object& line) {
  AuditRecord record{.at_ms = static_cast<std::int64_t>(number_in(line, "at_ms")),
                     .status = static_cast<int>(number_in(line, "status")),
                     .took = Duration(number_in(line, "took_ns"))};
  for (const auto& [name, text] : kStoredTexts) record.*text = text_in(line, name);
  return record;
}

}  // namespace

std::vector<AuditRecord> AuditFile::read() {
  std::vector<AuditRecord> records;
  for (const char* const name : {kOlderFile, kNewerFile}) {
    const Result<Bytes> text = text_of(name);
    if (!text) {
      if (text.error().code != ErrorCode::not_found)
        env_.log.event("admin", "earlier audit records cannot be read: " + text.error().message);
      continue;
    }
    for (const auto line : std::views::split(*text, '\n')) {
      // An append that was cut off may leave zeros behind the last whole record.
      const std::string_view stored(line);
      if (const auto object = parse_object(stored.substr(0, stored.rfind('}') + 1)))
        records.push_back(stored_record(*object));
    }
  }
  return records;
}

Result<Bytes> AuditFile::text_of(const char* name) {
  const Deadline deadline = Deadline::in(env_.clock, 10 * kPatience);
  TRY(const auto file, env_.disk.open(name, OpenMode::existing, deadline));
  TRY(const std::uint64_t size, file->size());
  Bytes text(std::min(size, 2 * kBytesMax), '\0');
  TRY(const std::size_t count, file->pread(text, 0, deadline));
  text.resize(count);
  return text;
}

Result<void> AuditFile::append(const AuditRecord& record) {
  const Bytes line = stored_line(record);
  const Deadline deadline = Deadline::in(env_.clock, kPatience);
  const TimedLock::Hold turn = writing_.take(deadline);
  if (!turn) return Error{ErrorCode::timed_out, "the disk is too slow"};
  return write(line, deadline);
}

Result<void> AuditFile::write(BytesView line, Deadline deadline) {
  TRY(const std::uint64_t free_bytes, env_.disk.free_bytes());
  if (free_bytes < reserve_bytes_ + line.size())
    return Error{ErrorCode::no_space, "the disk is nearly full"};
  // The file does not stay open, because a node ends when one of its open files is removed.
  TRY(auto file, env_.disk.open(kNewerFile, OpenMode::create, deadline));
  TRY(const std::uint64_t size, file->size());
  if (size >= kBytesMax) {
    file.reset();
    TRY(env_.disk.rename(kNewerFile, kOlderFile, deadline));
    return write(line, deadline);
  }
  // An earlier run may have ended before the name was durable.
  if (size == 0 || !has_synced_name_) TRY(env_.disk.sync_directory("", deadline));
  has_synced_name_ = true;
  TRY(file->pwrite(line, size, deadline));
  return file->sync(deadline);
}

}  // namespace keelson::admin
