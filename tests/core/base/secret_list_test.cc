#include "core/base/secret_list.h"

#include <gtest/gtest.h>

namespace keelson {
namespace {

TEST(SecretList, OnlyALineOfThreeDashesSeparatesSecrets) {
  const std::pair<const char*, std::vector<std::string>> rows[] = {
      {"", {}},
      {" \n---\n", {}},
      {" one\n", {"one"}},
      {"wrapped\r\nbase64\r\n", {"wrapped\r\nbase64"}},
      {"a---b\n-----END-----", {"a---b\n-----END-----"}},
      {"one\n---\ntwo", {"one", "two"}},
      {"---\r\none\r\n\r\n --- \r\ntwo\r\n---", {"one", "two"}},
  };
  for (const auto& [text, secrets] : rows) EXPECT_EQ(split_secrets(text), secrets) << text;
}

}  // namespace
}  // namespace keelson
