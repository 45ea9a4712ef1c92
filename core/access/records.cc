// Tested by tests/core/access/callers_test.cc.
#include "core/access/records.h"

#include <algorithm>

#include "core/aws/keys.h"
#include "core/base/protobuf_record.h"
#include "core/kv/spread.h"

namespace keelson::access {

using protobuf::field;
using protobuf::Of;

constexpr auto wire_form(Of<AccessKey>) {
  return std::tuple(field(1, &AccessKey::id), field(2, &AccessKey::secret),
                    field(3, &AccessKey::created_ms));
}
constexpr auto wire_form(Of<NamedPolicy>) {
  return std::tuple(field(1, &NamedPolicy::name), field(2, &NamedPolicy::document));
}
constexpr auto wire_form(Of<UserRecord>) {
  return std::tuple(field(1, &UserRecord::name), field(2, &UserRecord::created_ms),
                    field(3, &UserRecord::is_disabled), field(4, &UserRecord::keys),
                    field(5, &UserRecord::policies));
}
constexpr auto wire_form(Of<SessionRecord>) {
  using Session = SessionRecord;
  return std::tuple(field(1, &Session::secret), field(2, &Session::token),
                    field(3, &Session::ends_ms), field(4, &Session::parent_key),
                    field(5, &Session::user), field(6, &Session::policies),
                    field(7, &Session::parent_mark));
}

namespace {

Bytes row(std::string_view kind, std::string_view name) {
  return kv::spread("access") + Bytes(kind) + Bytes(name);
}

}  // namespace

const AccessKey* UserRecord::find_key(std::string_view id) const {
  const auto found =
      std::find_if(keys.begin(), keys.end(), [&](const AccessKey& key) { return key.id == id; });
  return found == keys.end() ? nullptr : &*found;
}

Bytes UserRecord::encode() const {
  return protobuf::encode_record(*this);
}

Result<UserRecord> UserRecord::decode(BytesView bytes) {
  return protobuf::decode_record<UserRecord>(bytes, "user");
}

Bytes SessionRecord::encode() const {
  return protobuf::encode_record(*this);
}

Result<SessionRecord> SessionRecord::decode(BytesView bytes) {
  return protobuf::decode_record<SessionRecord>(bytes, "session");
}

Bytes user_row(std::string_view name) {
  return row("access/user/", name);
}

kv::KeyRange all_users() {
  return api::beginning_with(user_row({}));
}

Bytes key_row(std::string_view id) {
  return row("access/key/", id);
}

Bytes session_row(std::string_view id) {
  return row("access/session/", id);
}

bool is_valid_user_name(std::string_view name) {
  constexpr std::size_t kSizeMax = 64;
  constexpr std::string_view kAllowedMarks = "+=,.@_-";
  return !name.empty() && name.size() <= kSizeMax &&
         std::all_of(name.begin(), name.end(), [&](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  kAllowedMarks.find(c) != kAllowedMarks.npos;
         });
}

}  // namespace keelson::access
