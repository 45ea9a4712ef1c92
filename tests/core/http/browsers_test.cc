#include "core/http/browsers.h"

#include <gtest/gtest.h>

namespace keelson::api {
namespace {

HttpRequest get_at_host(const std::string& host, const HttpHeaders& headers) {
  HttpRequest request;
  request.method = "GET";
  request.headers = headers;
  request.headers.add("Host", host);
  return request;
}

TEST(Browsers, ARequestIsJudgedByItsPageAndItsHost) {
  using enum RequestSource::Kind;
  const HttpHeaders::Field browser{"User-Agent", "Mozilla/5.0 (X11; Linux x86_64) Gecko/20100101"};
  const HttpHeaders::Field jsdom{"User-Agent", "Mozilla/5.0 (KHTML, like Gecko) jsdom/22.1.0"};
  const HttpHeaders::Field crosses{"Sec-Fetch-Site", "cross-site"};
  const std::tuple<std::string, HttpHeaders, RequestSource::Kind> rows[] = {
      {"keelson:4566", {}, trusted},
      {"keelson", {{"User-Agent", "node"}, {"Sec-Fetch-Mode", "cors"}}, trusted},
      {"keelson", {{"User-Agent", "Go-http-client/1.1"}, {"Referer", "http://web/"}}, trusted},
      {"keelson", {{"User-Agent", "Mozilla/5.0 (Linux) PowerShell/7.4.0"}}, trusted},
      {"keelson", {{"User-Agent", "Mozilla/5.0"}}, trusted},
      {"192.0.2.1", {{"User-Agent", "Mozilla/5.0 (compatible; Fetcher/1.0)"}}, trusted},
      {"keelson", {{"User-Agent", "Mozilla/5.0"}, {"Accept-Language", "en"}}, foreign_host},
      {"localhost", {jsdom, {"Origin", "null"}}, trusted},
      {"localhost", {jsdom, {"Origin", "null"}, crosses}, foreign_page},
      {"news.example", {jsdom, {"Origin", "null"}}, foreign_page},
      {"127.0.0.1", {crosses, {"Sec-Fetch-Dest", "image"}}, foreign_link},
      {"127.0.0.1", {crosses, {"Sec-Fetch-Dest", "script"}}, foreign_page},
      {"keelson", {{"Origin", "http://localhost:5173"}}, trusted},
      {"localhost", {{"Origin", "http://[::1]:5173"}}, trusted},
      {"localhost", {{"Origin", "https://shop.localhost"}}, trusted},
      {"localhost", {{"Origin", "https://app.example"}}, trusted},
      {"localhost", {{"Origin", "http://app.example"}}, foreign_page},
      {"localhost", {{"Origin", "https://app.example:8443"}}, foreign_page},
      {"localhost", {{"Origin", "http://localhost.news.example"}}, foreign_page},
      {"localhost", {{"Origin", "http://127.0.0.1.news.example"}}, foreign_page},
      {"localhost", {{"Origin", "http://notlocalhost"}}, foreign_page},
      {"localhost", {{"Origin", "null"}, {"Referer", "http://localhost/"}}, foreign_page},
      {"localhost", {{"Origin", ""}}, foreign_page},
      {"localhost", {{"Sec-Fetch-Site", "none"}}, trusted},
      {"localhost", {{"Sec-Fetch-Site", "same-site"}}, trusted},
      {"127.0.0.1", {crosses, {"Referer", "http://localhost:5173/page"}}, trusted},
      {"127.0.0.1", {crosses, {"Referer", "http://news.example/x.localhost"}}, foreign_page},
      {"127.0.0.1", {crosses, {"Sec-Fetch-Dest", "iframe"}}, foreign_page},
      {"127.0.0.1", {crosses, {"Sec-Fetch-Dest", "document"}}, foreign_link},
      {"0.0.0.0:4566", {browser}, foreign_page},
      {"192.0.2.1", {browser, {"Upgrade-Insecure-Requests", "1"}}, foreign_link},
      {"news.example:4566", {browser}, foreign_host},
      {"news.example", {{"Sec-Fetch-Site", "same-origin"}}, foreign_host},
      {"news.example", {{"Origin", "http://news.example"}}, foreign_page},
      {"APP.example:4566", {{"Sec-Fetch-Site", "none"}}, trusted},
  };
  const auto pages = TrustedPages::parse({" HTTPS://App.Example:443/ "});
  const auto all = TrustedPages::parse({"*"});
  ASSERT_TRUE(pages && all);
  int number = 0;
  for (const auto& [host, headers, kind] : rows) {
    SCOPED_TRACE(++number);
    EXPECT_EQ(pages->source_of(get_at_host(host, headers)).kind, kind);
    EXPECT_EQ(all->source_of(get_at_host(host, headers)).kind, trusted);
  }
}

TEST(Browsers, AnOriginThatNoBrowserWouldSendIsRefused) {
  for (const char* const origin : {"", "null", "app.example", "://a", "https://", "https://a/page",
                                   "https://*.example", "http://a:port", "http://user@a"}) {
    EXPECT_FALSE(TrustedPages::parse({origin}).has_value()) << origin;
  }
}

TEST(Browsers, AnotherPortIsAnotherOrigin) {
  EXPECT_FALSE(is_cross_origin(get_at_host("a:1", {})));
  EXPECT_FALSE(is_cross_origin(get_at_host("a:1", {{"Origin", "http://a:1"}})));
  EXPECT_TRUE(is_cross_origin(get_at_host("a:1", {{"Origin", "http://a:2"}})));
  EXPECT_TRUE(is_cross_origin(get_at_host("a:1", {{"Origin", "null"}})));
  EXPECT_TRUE(is_cross_origin(get_at_host("a:1", {{"Sec-Fetch-Site", "same-site"}})));
}

TEST(Browsers, AWriteWithoutOriginComesFromAProgram) {
  HttpRequest request = get_at_host("keelson", {{"User-Agent", "Mozilla/5.0 Gecko/20100101"}});
  request.method = "PUT";
  EXPECT_EQ(TrustedPages().source_of(request).kind, RequestSource::Kind::trusted);
}

TEST(Browsers, BehindAProxyOnlyTheNamedPageItselfHasTheSameOrigin) {
  const HttpHeaders::Field named{"Origin", "http://devbox:3000"};
  const HttpHeaders::Field json{"Content-Type", "application/json"};
  const std::pair<HttpHeaders, bool> rows[] = {
      {{named, json}, true},
      {{named, {"Idempotency-Key", "1"}}, true},
      {{named, {"Content-Type", "text/plain"}}, false},
      {{named, json, {"Sec-Fetch-Site", "same-site"}}, false},
      {{{"Origin", "http://devbox:3001"}, json}, false},
      {{{"Origin", "http://localhost:3000"}, json}, false},
  };
  const auto pages = TrustedPages::parse({named.value, "*"});
  for (const auto& [headers, is_same] : rows) {
    HttpRequest request = get_at_host("devbox", headers);
    request.method = "POST";
    EXPECT_EQ(pages->is_same_origin(request), is_same) << std::prev(headers.end())->value;
  }
}

TEST(Browsers, NoAdviceEndsTheGuard) {
  EXPECT_EQ(flag_to_allow("https://App.example:443"), "--allow-origin https://app.example");
  for (const char* const origin : {"*", "null", "", "http://a,*"}) {
    EXPECT_EQ(flag_to_allow(origin), "");
  }
}

TEST(Browsers, OnlyTypesThatCannotRunEscapeTheSandbox) {
  const auto is_sandboxed = [](const char* type) {
    HttpResponse response{.headers = {{"Content-Type", type}}};
    sandbox(response);
    return response.headers.get("Content-Security-Policy").starts_with("sandbox ");
  };
  for (const char* const type :
       {"", "text/html", "image/svg+xml", "video/x+xml", "unknown/unknown", "video/mp4, text/html",
        "application/pdf,text/html", "video/", "video/webm;codecs=vp8,text/html",
        "video/mp4;a=\"\",text/html,opus", "text/html;a=\",video/mp4", ",video/mp4"}) {
    EXPECT_TRUE(is_sandboxed(type)) << type;
  }
  for (const char* const type :
       {"Application/PDF", "video/mp4", "audio/x-wav", "audio/vnd.wave",
        "video/webm;codecs=vp8,opus", "video/mp4 ; codecs=\"avc1.42E01E, mp4a.40.2\"",
        "application/pdf; charset=utf-8", "application/ogg"}) {
    EXPECT_FALSE(is_sandboxed(type)) << type;
  }
}

}  // namespace
}  // namespace keelson::api
