// A server that counts what it is asked, and a client that sees the count go back.
#include <keelson/main.h>

using namespace keelson;
using namespace keelson::scenarios;
using namespace std::chrono_literals;

void serve(Env& env) {
  auto file = *env.disk.open("count", OpenMode::create, Deadline::never());
  auto listener = *env.network.listen("server:1");
  while (auto connection = listener->accept(Deadline::never())) {
    const std::uint64_t count = *file->size();  // The file has one byte for each request.
    *file->pwrite("+", count, Deadline::never());
    (void)(*connection)->write(std::to_string(count + 1), Deadline::never());
  }
}

int ask(Env& env) {  // Returns 0 if there is no answer.
  const Deadline deadline = Deadline::in(env.clock, 100ms);
  const auto connection = env.network.connect("server:1", deadline);
  std::string answer;
  for (char part[16]; connection;) {
    const auto size = (*connection)->read(part, deadline);
    if (!size) break;
    if (*size == 0) return std::atoi(answer.c_str());
    answer.append(part, *size);
  }
  return 0;
}

void run(RunContext& context) {
  sim::Machine& server = context.world.add_machine("server");
  server.start(serve);
  context.world.add_machine("client").start([&](Env& env) {
    for (int last = 0;; env.scheduler.sleep_for(10ms)) {
      const int count = ask(env);
      if (count != 0 && count <= last) context.fail("counter", "the count went back");
      last = std::max(last, count);
    }
  });
  Nemesis nemesis(context.world, {.nodes = {&server}},
                  draw_fault_plan_in_time(context.choices, 1, 3s,
                                          FaultProfile().none().set(FaultKind::crash, 1000)));
  nemesis.start();
  context.run_for(3s);
}

KEELSON_MAIN({.name = "counter", .promise = "The count only grows.", .must_reach = {}, .run = run})
