// Shows the C++ model to test_traces.py.
//
//   model-steps SCENARIO SEED   prints each step of a storm, after the number of its model
//   model-steps                 reads steps, and prints "ok" or the first broken guard of each.
//                               A step after "try" is checked, but not taken.
#include <algorithm>
#include <iostream>
#include <map>
#include <sstream>
#include <string>

#include "core/base/check.h"
#include "scenarios/base/run.h"
#include "scenarios/node/model/group_model.h"
#include "scenarios/node/storms/catalogue.h"

namespace keelson::scenarios::model {
namespace {

class StepPrinter : public Watcher, public StepListener {
 public:
  void on_step(const Model& model, const Step& step) override {
    std::cout << numbers_.emplace(&model, numbers_.size()).first->second << ' ' << describe(step)
              << '\n';
  }
  void on_world(sim::World&) override {}
  void on_narrator(Narrator*) override {}
  void on_write(const sim::Machine&, const sim::Machine&, std::uint64_t, BytesView) override {}
  void on_read(const sim::Machine&, const sim::Machine&, std::uint64_t, BytesView) override {}

 private:
  std::map<const Model*, std::size_t> numbers_;
};

int print_steps(const char* name, std::uint64_t seed) {
  const Scenario* const scenario = find_scenario(name);
  CHECK(scenario != nullptr);
  sim::Choices choices(seed);
  StepPrinter printer;
  const RunResult result = run_scenario(*scenario, choices, {.listener = {}, .watcher = &printer});
  if (result.failure) std::cerr << result.failure->message << '\n';
  return result.failure ? 1 : 0;
}

Replicas read_replicas(const std::string& text) {
  Replicas replicas;
  std::istringstream numbers(text);
  for (std::string each; std::getline(numbers, each, ',');) replicas.push_back(std::stoull(each));
  return replicas;
}

void check_line(Model& model, const std::string& line) {
  const bool only_tries = line.starts_with("try ");
  std::istringstream words(line.substr(only_tries ? 4 : 0));
  std::string name;
  words >> name;
  std::map<char, std::string> values;
  for (std::string word; words >> word;) values[word[0]] = word.substr(2);
  const auto number = [&](char key) { return std::stoull("0" + values[key]); };
  const auto* const path = std::ranges::find(kStepPaths, "model: " + name);
  CHECK(path != kStepPaths.end());

  const Replicas quorum = read_replicas(values['q']);
  const std::size_t slash = values['c'].find('/');
  Voters voters{read_replicas(values['c'].substr(0, slash))};
  if (slash != std::string::npos) voters.outgoing = read_replicas(values['c'].substr(slash + 1));
  const Step step{static_cast<Kind>(path - kStepPaths.begin()),
                  number('n'),
                  number('m'),
                  number('t'),
                  number('r'),
                  number('p'),
                  &quorum,
                  &voters};
  const Model::Broken broken = model.check(step);
  std::cout << (broken ? name + "." + broken.guard : "ok") << '\n';
  if (!broken && !only_tries) model.apply(step);
}

}  // namespace
}  // namespace keelson::scenarios::model

int main(int argc, char** argv) {
  using namespace keelson::scenarios::model;
  if (argc == 3) return print_steps(argv[1], std::stoull(argv[2]));
  Model model;
  for (std::string line; std::getline(std::cin, line);) check_line(model, line);
}
