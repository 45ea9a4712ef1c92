// power-losses DISK_STEPS: runs steps on a simulated ext4, and shows what power losses can leave.
// Each line of its input is a command, with tabs between the words:
//
//   new                           begins with an empty disk
//   run STEP...                   runs the program DISK_STEPS
//   losses LEAST MOST TREE...     tries LEAST power losses, and up to MOST until each TREE was left
//
// `losses` prints the different trees on one line, in the form of sequences.py. The disk stays as
// it is, because each power loss happens in a copy of this process.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <sstream>

#include "core/base/check.h"
#include "sim/choices.h"
#include "sim/disk/sim_disk.h"
#include "sim/kernel/program.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::packaged {
namespace {

using Words = std::vector<std::string>;

constexpr std::string_view kFolder = "ext4/steps/";

std::string describe_bytes(BytesView bytes) {
  Words runs;
  while (!bytes.empty()) {
    const std::size_t length = std::min(bytes.find_first_not_of(bytes.front()), bytes.size());
    runs.push_back(fmt::format("{}{}", bytes.front() == '\0' ? '_' : bytes.front(), length));
    bytes.remove_prefix(length);
  }
  return fmt::format("{}", fmt::join(runs, ","));
}

std::string describe_tree(const sim::DiskContent& content) {
  std::set<std::string> entries;
  for (const auto& [path, bytes] : content.files) {
    if (!path.starts_with(kFolder)) continue;
    entries.insert(path.substr(kFolder.size()) + "=" + describe_bytes(bytes));
  }
  for (const std::string& path : content.directories) {
    if (path.starts_with(kFolder)) entries.insert(path.substr(kFolder.size()) + "/");
  }
  return fmt::format("{}", fmt::join(entries, " "));
}

class SimulatedExt4 {
 public:
  SimulatedExt4() { machine_.disk().set_file_system(sim::FileSystemType::ext4); }

  void run_steps(const std::string& path, const Words& steps) {
    Program program = {.path = path, .arguments = steps};
    program.working_directory = fmt::format("/{}", kFolder);
    program.on_output = [](int, BytesView bytes) { std::cerr << bytes; };
    std::optional<posix::Exit> exit;
    machine_.start([&](Env& env) { exit = run(env, machine_, program); });
    (void)world_.run_until([this] { return !machine_.is_running(); }, sim::TrueTime::end());
    CHECK(exit && exit->status == 0);
  }

  std::string tree_after_loss(std::uint32_t number) {
    std::array<int, 2> ends = {};
    CHECK(pipe(ends.data()) == 0);
    const pid_t child = fork();
    CHECK(child >= 0);
    if (child == 0) {
      lose_power(number);
      const std::string tree = describe_tree(machine_.disk().visible_content());
      _exit(write(ends[1], tree.data(), tree.size()) < 0 ? 1 : 0);
    }
    int status = 0;
    CHECK(waitpid(child, &status, 0) == child && status == 0);
    close(ends[1]);
    std::string tree(std::size_t{16} << 10, '\0');
    const ssize_t size = read(ends[0], tree.data(), tree.size());
    CHECK(size >= 0);
    close(ends[0]);
    tree.resize(static_cast<std::size_t>(size));
    return tree;
  }

 private:
  // The first loss takes all that it can, and the second nothing. The others have shares that a
  // storm can have, too.
  void lose_power(std::uint32_t number) {
    constexpr sim::LossShares kShares[] = {{500'000, 0, 0, 500'000},
                                           {0, 300'000, 0, 500'000},
                                           {500'000, 300'000, 300'000, 0},
                                           {0, 300'000, 300'000, 500'000}};
    sim::DiskConditions conditions;
    if (number > 0)
      conditions.at_power_loss = number == 1 ? sim::LossShares{} : kShares[number % 4];
    machine_.disk().set_conditions(conditions);
    constexpr std::uint32_t kDrawsOfOneLoss = 64;
    sim::ChoiceStream& stream = choices_.stream("disk/n1/power_loss");
    for (std::uint32_t i = 0; i < number * kDrawsOfOneLoss; ++i) (void)stream.choose(2);
    machine_.disk().power_loss();
  }

  sim::Choices choices_{1};
  sim::World world_{choices_};
  sim::Machine& machine_ = world_.add_machine("n1");
};

void print_losses(SimulatedExt4& disk, const Words& words) {
  const unsigned long least = std::stoul(words.at(0));
  const unsigned long most = std::stoul(words.at(1));
  std::set<std::string> wanted(words.begin() + 2, words.end());
  std::set<std::string> trees;
  for (std::uint32_t i = 0; i < least || (i < most && !wanted.empty()); ++i) {
    wanted.erase(*trees.insert(disk.tree_after_loss(i)).first);
  }
  std::cout << fmt::format("{}\n", fmt::join(trees, "\t")) << std::flush;
}

void serve(const std::string& disk_steps) {
  std::unique_ptr<SimulatedExt4> disk;
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream parts(line);
    std::string command;
    std::getline(parts, command, '\t');
    Words words;
    for (std::string word; std::getline(parts, word, '\t');) words.push_back(word);
    if (command == "new") disk = std::make_unique<SimulatedExt4>();
    CHECK(disk != nullptr);
    if (command == "run") disk->run_steps(disk_steps, words);
    if (command == "losses") print_losses(*disk, words);
  }
}

}  // namespace
}  // namespace keelson::packaged

int main(int count, char** arguments) {
  if (count != 2) {
    fmt::print(stderr, "usage: power-losses DISK_STEPS\n");
    return 2;
  }
  keelson::packaged::serve(arguments[1]);
  return 0;
}
