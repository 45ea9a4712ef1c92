// Tested by tests/core/sqs/message_test.cc.
#include "core/sqs/store/receipt.h"

#include "core/base/check.h"
#include "core/digest/checksums.h"

namespace keelson::api::sqs {

namespace {

constexpr char kHandleForm = 1;
constexpr std::size_t kBeforePlace = 1 + 8 + 8 + 8 + 8;
constexpr std::size_t kCheckOctets = 4;

// What is cut off or mistyped is not taken for another message's.
Bytes check_of(BytesView octets) {
  Bytes check;
  append_u32(check, static_cast<std::uint32_t>(hash64(octets)));
  return check;
}

}  // namespace

std::string Receipt::to_handle() const {
  CHECK(queue.size() == 8 && content.size() == 8);
  Bytes octets(1, kHandleForm);
  octets += queue + content;
  append_u64(octets, version);
  append_u64(octets, due.value);
  octets += place;
  return base64_encode(octets + check_of(octets));
}

std::optional<Receipt> Receipt::parse(std::string_view handle) {
  const std::optional<Bytes> octets = base64_decode(handle);
  if (!octets || octets->size() < kBeforePlace + kCheckOctets || octets->front() != kHandleForm) {
    return std::nullopt;
  }
  const BytesView all(*octets);
  const BytesView said = all.substr(0, all.size() - kCheckOctets);
  const std::size_t place_octets = said.size() - kBeforePlace;
  if (check_of(said) != all.substr(said.size())) return std::nullopt;
  if (place_octets != 16 && place_octets != 25) return std::nullopt;
  return Receipt{.queue = Bytes(said.substr(1, 8)),
                 .content = Bytes(said.substr(9, 8)),
                 .version = read_u64(said.substr(17)),
                 .due = kv::Timestamp(read_u64(said.substr(25))),
                 .place = Bytes(said.substr(kBeforePlace))};
}

}  // namespace keelson::api::sqs
