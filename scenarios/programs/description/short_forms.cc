#include "scenarios/programs/description/short_forms.h"

#include <utility>

namespace keelson::programs {

namespace {

void add_files(Host& host) {
  for (auto& [path, content] : std::exchange(host.files, {})) {
    host.program.files[path.starts_with('/') ? path : "/" + path] = std::move(content);
  }
}

// A reader has copied Host::program into the service. What the caller has changed since then wins.
void follow_changes(const Host& host, packaged::Program& service) {
  using packaged::Program;
  const auto follow = [&](auto... fields) {
    const auto follow_one = [&](auto field) {
      if (host.program.*field != *host.program_as_read.*field) service.*field = host.program.*field;
    };
    (follow_one(fields), ...);
  };
  follow(&Program::path, &Program::arguments, &Program::environment, &Program::root, &Program::user,
         &Program::working_directory, &Program::input);
}

void add_service(Host& host) {
  if (host.program_as_read != nullptr) {
    for (Service& service : host.services) {
      if (service.name.empty()) follow_changes(host, service.program);
    }
  } else if (host.services.empty() && !host.program.path.empty()) {
    host.services.push_back({.name = "", .program = host.program});
    host.services.back().program.files.clear();  // The machine's kernel writes them.
  }
}

}  // namespace

System without_short_forms(System system) {
  for (Host& host : system.machines) {
    add_files(host);
    add_service(host);
  }
  for (Client& client : system.clients) add_files(client.host);
  return system;
}

}  // namespace keelson::programs
