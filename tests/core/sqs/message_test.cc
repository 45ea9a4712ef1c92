#include "core/sqs/store/message.h"

#include <gtest/gtest.h>

namespace keelson::api::sqs {
namespace {

TEST(SqsMessageTest, DigestsAreThoseThatClientsVerify) {
  EXPECT_EQ(md5_of_attributes({{"timestamp", {"Number", "1493147359900"}}}),
            "235c5c510d26fb653d073faed50ae77c");
  EXPECT_EQ(md5_of_attributes({{"b", {"Binary.x", Bytes("\0\1", 2)}}, {"a", {"String", "é"}}}),
            "2cebb58a975e1c8d61ede0c62940d243");
  EXPECT_EQ(md5_of_attributes({}), "");
}

TEST(SqsMessageTest, RecordsAndReceiptsAreReadAsTheyWereWritten) {
  const Message message{.id = Bytes(16, 'i'),
                        .sender = "s",
                        .body = Bytes("b\0c", 3),
                        .attributes = {{"a", {"Binary", Bytes(1, '\0')}}},
                        .group = "g",
                        .sent_ms = 5,
                        .which_of_batch = 9};
  const Bytes record = message.encode();
  EXPECT_EQ(*Message::decode(record), message);
  for (std::size_t size = 0; size < record.size(); ++size) {
    EXPECT_FALSE(Message::decode(record.substr(0, size)));
  }
  const Receipt receipt{.queue = Bytes(8, 'q'),
                        .content = Bytes(8, 'c'),
                        .version = 7,
                        .due = kv::Timestamp(8),
                        .place = Bytes(16, 'p')};
  std::string handle = receipt.to_handle();
  EXPECT_EQ(Receipt::parse(handle), receipt);
  handle[20] = handle[20] == 'A' ? 'B' : 'A';
  EXPECT_EQ(Receipt::parse(handle), std::nullopt);
}

TEST(SqsMessageTest, OnlyCharactersOfXmlMayBeSent) {
  for (const char* const fine : {"a\t\n\r", "é", "\xef\xbf\xbd", "\xf0\x9f\x98\x80"}) {
    EXPECT_TRUE(check_characters(fine)) << fine;
  }
  for (const char* const refused :
       {"\x01", "\x1f", "\xff", "\xc3", "\xc0\xaf", "\xed\xa0\x80", "\xef\xbf\xbf", "\x80"}) {
    EXPECT_FALSE(check_characters(refused));
  }
}

}  // namespace
}  // namespace keelson::api::sqs
