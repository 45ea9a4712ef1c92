// Debian's nginx in a storm: a master and two workers serve a file, whole or not at all.
#include <fmt/format.h>

#include "core/runtime/env.h"
#include "sim/disk/sim_disk.h"
#include "sim/kernel/program.h"
#include "tests/sim/kernel/storm.h"

namespace keelson::packaged {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view kConfiguration = R"(
worker_processes 2;
daemon off;
error_log stderr;
pid /var/lib/nginx/pid;
events { worker_connections 64; }
http {
  access_log off;
  server { listen 80; root /srv; }
}
)";

Program nginx() {
  return {.path = "/usr/sbin/nginx", .arguments = {"-c", "/srv/nginx.conf"}};
}

void read_file(Env& env, const std::string& file, int& answers) {
  while (true) {
    Conversation conversation(env, "n1:80");
    while (const auto answer =
               conversation.ask("GET /file HTTP/1.1\r\nHost: x\r\n\r\n", "the end\n")) {
      EXPECT_TRUE(answer->starts_with("HTTP/1.1 200 OK\r\n") && answer->ends_with(file)) << *answer;
      ++answers;
      env.scheduler.sleep_for(50ms);
    }
    env.scheduler.sleep_for(100ms);
  }
}

class NginxTest : public PackagedTest {};

TEST_F(NginxTest, ServesAFileWithWorkers) {
  expect_one_digest(1, [](SmallWorld& small) {
    const std::string file = std::string(100'000, 'x') + "the end\n";
    small.n1.disk().fill(
        {.files = {{"srv/nginx.conf", std::string(kConfiguration)}, {"srv/file", file}},
         .directories = {}});
    int answers = 0;
    small.start(small.n1, nginx());
    small.n2.start([&](Env& env) { read_file(env, file, answers); });
    let_it_storm(small, {&small.n1}, 10s);
    EXPECT_GT(answers, 50);
    EXPECT_TRUE(small.exits.empty()) << small.exits.back().why << small.output;
  });
}

}  // namespace
}  // namespace keelson::packaged
