// Describes and runs systems as a program for the release 3b86829 does. Each machine prints a file.
#include <fmt/format.h>

#include <filesystem>
#include <fstream>

#include "scenarios/base/run.h"
#include "scenarios/programs/played_system.h"
#include "scenarios/programs/system_file.h"

namespace {

using namespace keelson;

const std::vector<std::string> kArguments = {"-c", "cat /etc/extra.conf; exec sleep 1000"};

// Prints the line that a run finds in the output of the system's machine.
void print_line(const char* title, programs::System system, const std::string& line) {
  system.preempts = false;
  system.faults = scenarios::FaultProfile().none().set(scenarios::FaultKind::crash, 1000);
  system.machines.at(0).files["etc/extra.conf"] = line + "\n";
  system.never_printed = {line};
  programs::PreparedDisks disks;
  const scenarios::Scenario scenario{
      .name = "old", .promise = "", .must_reach = {}, .run = [&](scenarios::RunContext& context) {
        programs::play(context, system, disks);
      }};
  sim::Choices choices(1);
  const scenarios::RunResult report = scenarios::run_scenario(scenario, choices);
  const bool is_found = report.failure && report.failure->message.find(line) != std::string::npos;
  fmt::print("{}: {}\n", title, is_found ? line : "nothing");
}

}  // namespace

int main() {
  programs::System by_hand;
  by_hand.machines.push_back({.name = "n1",
                              .address = "10.0.0.1",
                              .program = {.path = "/bin/sh", .arguments = kArguments}});
  print_line("by hand", by_hand, "port 80");

  const std::string path = "released_system.toml";
  std::ofstream(path) << "[[machine]]\nname = 'n1'\nprogram = '/bin/sh'\nready = 'true'\n"
                         "arguments = ['-c', 'sleep 1000']\n";
  programs::System read = *programs::read_system(path);
  std::filesystem::remove(path);
  read.machines.at(0).program.arguments = kArguments;
  print_line("changed after reading", read, "port 81");
}
