// Tested by tests/core/state/snapshot_content_test.cc.
#include "core/state/snapshot_content.h"

#include <type_traits>

#include "core/base/check.h"
#include "core/kv/lost_value.h"
#include "core/kv/rows.h"
#include "core/raft/messages.h"
#include "core/state/snapshot_format.h"

namespace keelson::kv {

namespace {

using snapshot::malformed;

// The clock goes on, and old versions go, in a cluster that nobody asks for anything.
bool renews_itself(const snapshot::Record& record) {
  const auto* const key = std::get_if<snapshot::Key>(&record);
  return key != nullptr && (key->key == kClockRow || key->key.starts_with(kHistoryRows));
}

// The name of a lost value is no content: a state does not keep it.
void add_content(snapshot::Record record, std::uint64_t& digest, Bytes& scratch,
                 std::map<Bytes, std::string>& names_of_lost) {
  Bytes nameless;
  if (auto* const key = std::get_if<snapshot::Key>(&record); key != nullptr && key->is_lost) {
    LostValue lost;
    CHECK(unpack(key->value, lost));
    names_of_lost[Bytes(key->key)] = std::exchange(lost.name, {});
    nameless = packed(lost);
    key->value = nameless;
  }
  if (const auto* key = std::get_if<snapshot::Key>(&record);
      key != nullptr && key->key == kGapsRow) {
    names_of_lost[Bytes(kGapsRow)] = "the content of the gaps that a recovery has left";
  }
  scratch.clear();
  snapshot::append(scratch, record, digest);
}

constexpr BytesView kOriginTag = "of cluster ";

void note_origin(const snapshot::Record& record, SnapshotOrigin& origin) {
  if (const auto* const token = std::get_if<snapshot::Token>(&record)) {
    if (origin.tokens.empty()) origin.first_token = token->number;
    origin.tokens.push_back(hash64(token->token));
  } else if (const auto* const header = std::get_if<snapshot::Header>(&record)) {
    const BytesView text = header->configuration;
    if (!text.starts_with(kOriginTag) || text.size() != kOriginTag.size() + 8) return;
    origin.cluster = ClusterIdentity(read_u64(text.substr(kOriginTag.size())));
  }
}

}  // namespace

Bytes SnapshotOrigin::encode(ClusterIdentity cluster) {
  Bytes text(kOriginTag);
  append_u64(text, cluster.value);
  return text;
}

Result<void> SnapshotContent::put(BytesView bytes, Bytes* renewed) {
  rest_.append(bytes);
  BytesView left = rest_;
  const Bytes nobody = raft::encode(raft::Configuration{});
  while (!left.empty()) {
    if (is_complete_) return malformed("something after its end");
    const std::uint64_t checksum_before = checksum_;
    TRY(std::optional<snapshot::Record> record, snapshot::take(left, checksum_));
    if (!record) break;
    note_origin(*record, origin_);
    if (auto* const header = std::get_if<snapshot::Header>(&*record)) {
      if (has_header_) return malformed("two headers");
      has_header_ = true;
      header->configuration = nobody;
    } else if (!has_header_) {
      return malformed("no header");
    } else if (auto* const end = std::get_if<snapshot::End>(&*record)) {
      if (end->checksum != checksum_before) return malformed("its checksum is wrong");
      end->checksum = renewed_checksum_;
      is_complete_ = true;
    } else if (!renews_itself(*record)) {
      add_content(*record, digest_, scratch_, lost_);
    }
    if (renewed != nullptr) snapshot::append(*renewed, *record, renewed_checksum_);
  }
  rest_.erase(0, rest_.size() - left.size());
  return {};
}

std::uint64_t SnapshotContent::digest() const {
  CHECK(is_complete_);
  return digest_;
}

}  // namespace keelson::kv
