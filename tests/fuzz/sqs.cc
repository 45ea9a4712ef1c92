// What SQS clients say: a form of the query protocol on the first line, a message's text on the
// second, a receipt handle on the third. The rest is a record of the store.
#include <boost/json.hpp>

#include "core/base/check.h"
#include "core/http/json.h"
#include "core/http/xml.h"
#include "core/sqs/store/message.h"
#include "core/sqs/wire/protocols.h"
#include "tests/fuzz/fuzz.h"

namespace keelson::api::sqs {
namespace {

// The request means the same as JSON, and can be an answer in both protocols.
void check_form(std::string_view line) {
  const auto parameters = parse_query(line, /*plus_is_space=*/true);
  if (!parameters) return;
  const auto request = request_of_form(*parameters);
  if (!request) return;
  CHECK(request->is_object());
  const Members members = *Members::of(*request, "The request");
  (void)parse_attributes(members, "MessageAttributes");
  (void)to_xml("Any", &request->get_object(), "id");
  (void)to_json(request->get_object());
}

// What may be sent comes back from XML as it was.
void check_text(std::string_view line) {
  if (line.empty() || !check_characters(line)) return;
  const boost::json::object result{{"Body", boost::json::string(line)}};
  const auto xml = parse_xml(to_xml("Any", &result, "id"));
  CHECK(xml && xml->find("AnyResult") != nullptr);
  CHECK(xml->find("AnyResult")->get("Body") == line);
}

void check(std::string_view input) {
  check_form(take_line(input));
  check_text(take_line(input));
  const std::string_view handle = take_line(input);
  if (const auto receipt = Receipt::parse(handle)) CHECK(receipt->to_handle() == handle);
  if (const auto message = Message::decode(input)) {
    CHECK(*Message::decode(message->encode()) == *message);
  }
  (void)MessageState::decode(input, 1);
}

}  // namespace
}  // namespace keelson::api::sqs

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  keelson::api::sqs::check({reinterpret_cast<const char*>(data), size});
  return 0;
}
