#include "admin/login/sessions.h"

#include <gtest/gtest.h>

#include "admin/requests/base64url.h"
#include "core/digest/digest.h"

namespace keelson::admin {
namespace {

const AdminKeys kKeys{.operators = {}, .session_key = Bytes(64, 'k'), .previous_session_key = {}};
constexpr std::int64_t kNow = 1'700'000'000;

SessionClaims alice() {
  return {.access_key = "alice",
          .role = AdminRole::full,
          .issued_at = kNow,
          .expires_at = kNow + 3600,
          .id = "0123abcd"};
}

std::string signed_by_hand(const std::string& header, const std::string& claims) {
  const std::string text = base64url_encode(header) + '.' + base64url_encode(claims);
  return text + '.' + base64url_encode(hmac_sha256(kKeys.session_key, text));
}

TEST(Base64Url, EveryLengthComesBackAndOnlyOneSpellingIsTaken) {
  Bytes bytes;
  for (int i = 0; i < 260; ++i) {
    const std::string text = base64url_encode(bytes);
    EXPECT_EQ(text.find_first_of("+/="), std::string::npos);
    EXPECT_EQ(base64url_decode(text), bytes);
    bytes.push_back(static_cast<char>(255 - i));
  }
  // "YQ" is "a"; "YR" has bits that no octet needs.
  for (const char* wrong : {"YR", "YQ==", "Y", "Y+", "Y/", "YQ\n", " YQ"}) {
    EXPECT_FALSE(base64url_decode(wrong).has_value()) << wrong;
  }
}

TEST(SessionToken, SaysWhoHasLoggedInUntilItExpires) {
  const std::string token = sign_session(alice(), kKeys.session_key);
  const auto claims = verify_session(token, kKeys, kNow);
  ASSERT_TRUE(claims.has_value());
  EXPECT_EQ(claims->access_key, "alice");
  EXPECT_EQ(claims->role, AdminRole::full);
  EXPECT_EQ(claims->id, "0123abcd");
  EXPECT_TRUE(verify_session(token, kKeys, kNow + 3599).has_value());
  EXPECT_FALSE(verify_session(token, kKeys, kNow + 3600).has_value());
}

TEST(SessionToken, IsAJsonWebTokenSignedWithHmacSha256) {
  const std::string token = sign_session(alice(), kKeys.session_key);
  EXPECT_EQ(token, signed_by_hand(R"({"alg":"HS256","typ":"JWT"})",
                                  R"({"sub":"alice","role":"full","iat":1700000000,)"
                                  R"("exp":1700003600,"jti":"0123abcd"})"));
}

TEST(SessionToken, AnyChangedCharacterBreaksIt) {
  const std::string token = sign_session(alice(), kKeys.session_key);
  for (std::size_t i = 0; i < token.size(); ++i) {
    std::string changed = token;
    changed[i] = changed[i] == 'A' ? 'B' : 'A';
    EXPECT_FALSE(verify_session(changed, kKeys, kNow).has_value()) << i;
    EXPECT_FALSE(verify_session(token.substr(0, i), kKeys, kNow).has_value()) << i;
  }
  EXPECT_FALSE(verify_session(token + "A", kKeys, kNow).has_value());
}

TEST(SessionToken, CannotChooseHowItIsChecked) {
  const std::string claims =
      R"({"sub":"alice","role":"full","iat":1700000000,"exp":1700003600,"jti":"x"})";
  EXPECT_TRUE(verify_session(signed_by_hand(R"({"alg":"HS256","typ":"JWT"})", claims), kKeys, kNow)
                  .has_value());
  for (const char* header : {R"({"alg":"none"})", R"({"alg":"none","typ":"JWT"})",
                             R"({"alg":"HS512","typ":"JWT"})", "{}", ""}) {
    EXPECT_FALSE(verify_session(signed_by_hand(header, claims), kKeys, kNow).has_value());
    const std::string unsigned_token = base64url_encode(header) + '.' + base64url_encode(claims);
    EXPECT_FALSE(verify_session(unsigned_token + '.', kKeys, kNow).has_value());
  }
}

TEST(SessionToken, AnotherKeyIsTakenOnlyWhileItIsThePreviousOne) {
  const std::string token = sign_session(alice(), Bytes(64, 'o'));
  EXPECT_FALSE(verify_session(token, kKeys, kNow).has_value());
  AdminKeys rotated = kKeys;
  rotated.previous_session_key = Bytes(64, 'o');
  EXPECT_TRUE(verify_session(token, rotated, kNow).has_value());
}

}  // namespace
}  // namespace keelson::admin
