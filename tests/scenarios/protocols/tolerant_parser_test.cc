#include "scenarios/clients/tolerant_parser.h"

#include <gtest/gtest.h>

namespace keelson::scenarios {
namespace {

// Returns the status and the body, or what went wrong.
std::string read_in_pieces(std::string_view reply, std::size_t piece) {
  TolerantResponseParser parser("GET");
  for (std::size_t at = 0; at < reply.size(); at += piece) parser.feed(reply.substr(at, piece));
  if (parser.state() == TolerantResponseParser::State::malformed) return "malformed";
  if (parser.end_of_stream() != TolerantResponseParser::State::complete) return "cut short";
  const HttpResponse response = parser.take_response();
  return std::to_string(response.status) + " " + response.body;
}

TEST(TolerantParserTest, EveryValidReplyIsReadInPiecesOfAnySize) {
  const std::string chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
  const std::string plain = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nab";
  const std::pair<std::string, std::string> table[] = {
      {plain, "200 ab"},
      {chunked + "2\r\nab\r\n0\r\nChecked: yes\r\n\r\n", "200 ab"},
      {chunked + "1;name=\"a value\"\r\na\r\n001\r\nb\r\n000;last\r\n\r\n", "200 ab"},
      {chunked + "0\r\n\r\n", "200 "},
      {chunked + "0\r\nChecked: yes\r\n\r\n", "200 "},
      {"HTTP/1.1 200 OK\r\nTransfer-Encoding: Chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n", "200 ab"},
      {"HTTP/1.1 200 OK\r\n\r\nab", "200 ab"},
      {"HTTP/1.0 200 OK\r\n\r\nab", "200 ab"},
      {"HTTP/1.1 200 OK\r\nConnection: keep-alive, close\r\n\r\nab", "200 ab"},
      {"HTTP/1.1 200 \r\nContent-Length: 2\r\n\r\nab", "200 ab"},
      {"HTTP/1.1 200\r\nContent-Length: 2\r\n\r\nab", "200 ab"},
      {"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 2\r\n\r\nab", "200 ab"},
      {"HTTP/1.1 200 OK\r\nA: b\r\n c\r\nEmpty:\r\nContent-Length: 2\r\n\r\nab", "200 ab"},
      {"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" + plain,
       "200 ab"},
      {"HTTP/1.1 204 No Content\r\n\r\n", "204 "},
      {"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nab", "cut short"},
      {chunked + "2\r\nab\r\n", "cut short"},
      {"-ERR unknown command\r\n", "malformed"},
      {"HTTP/1.1 200 OK\r\nContent-Length: x\r\n\r\n", "malformed"}};
  for (const auto& [reply, expected] : table) {
    for (std::size_t piece = 1; piece <= reply.size(); ++piece) {
      ASSERT_EQ(read_in_pieces(reply, piece), expected) << reply << " in pieces of " << piece;
    }
  }
}

}  // namespace
}  // namespace keelson::scenarios
