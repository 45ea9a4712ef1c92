#include "tools/server/launch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "tests/net/temporary_directory.h"

namespace keelson::server {
namespace {

// Whatever flag names a file: its one line in serve_options.cc or admin_options.cc is enough.
TEST(LaunchTest, ARecordingHasTheTextOfEveryFileThatAFlagNames) {
  const TemporaryDirectory folder;
  cli::Program app("test", "");
  ServeOptions all;
  add_serve_flags(app, all);
  ServeOptions given;
  given.arguments = {"--node-id=n1", "--data-dir=d", "--cluster-id=c", "--peers=n1=a:1"};
  std::vector<std::string> texts;
  for (const cli::Flag& flag : app.flags()) {
    if (flag.value_name != "FILE") continue;
    texts.push_back("what " + flag.name + " says");
    const std::string path = folder / std::to_string(texts.size());
    std::ofstream(path) << texts.back();
    given.arguments.insert(given.arguments.end(), {flag.name, path});
  }
  ASSERT_GT(texts.size(), 10u);
  const auto launch = describe_launch(given, 100);
  ASSERT_TRUE(launch.has_value()) << launch.error().message;
  for (const std::string& text : texts) EXPECT_THAT(*launch, testing::HasSubstr(text));
}

}  // namespace
}  // namespace keelson::server
