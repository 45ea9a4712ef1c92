// The command line of every program: its flags, subcommands, --help and usage errors.
//
// This wraps CLI11, which is slow to compile, so only command_line.cc includes it.
//
//   cli::Program program("demo", "Shows how flags are declared");
//   program.add("--seconds SECONDS", seconds, "How long to run").range(1, 60);
//   if (const auto exit_code = program.parse({argv + 1, argv + argc})) return *exit_code;
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace keelson::cli {

constexpr int kBadUsage = 2;  // The exit code of every program for a wrong command line.

// A handle to a flag or a positional argument. It is valid as long as its Program.
class Option {
 public:
  explicit Option(CLI::Option* option) : option_(option) {}

  Option& required();
  // Describes the default for --help. Every optional value without an initial value needs this.
  Option& by_default(const std::string& text);
  // Takes the value from this environment variable if the flag is not given.
  Option& environment(const std::string& variable);
  Option& needs(const Option& other);
  Option& excludes(const Option& other);

  // These limit the accepted values. --help shows the limits.
  Option& range(std::int64_t least, std::int64_t most);
  Option& decimal_range(double least, double most);
  Option& one_of(const std::vector<std::string>& words);
  Option& one_of_any_case(const std::vector<std::string>& words);

  // A number may end in kB, KiB, MB, MiB and so on. `kilobyte` is 1000 or 1024.
  Option& size_units(int kilobyte);

  // The flag may be repeated, and its last value counts.
  Option& last_wins();
  // Each value of a list is split at commas.
  Option& comma_separated();

 private:
  CLI::Option* option_;
};

// Describes a declared flag, for code that reads flags from other sources.
struct Flag {
  std::string name;             // "--s3-listen".
  std::string value_name = {};  // "HOST:PORT". Empty for a switch.
  bool is_list = false;
  std::optional<std::string> value = {};  // The last value that was parsed.
};

struct CommandGroup {
  std::string task;  // It completes the heading: "Subcommands to find failures".
  std::vector<std::string> names;
};

// A handle to a program or one of its subcommands. It is valid as long as its Program.
class Command {
 public:
  explicit Command(CLI::App* app) : app_(app) {}

  // Declares a flag ("--seed N") or a positional argument ("file FILE"). The second word names the
  // unit or form of the value. The present value of `target` is the default, and `target` outlives
  // parsing. T is a string, a vector of strings, a double, an integer or an optional uint64_t.
  template <typename T>
  Option add(const std::string& declaration, T& target, const std::string& help);
  // Declares a number that `store` converts, for example to a duration.
  Option add_number(const std::string& declaration, const std::function<void(std::uint32_t)>& store,
                    const std::string& help);
  // Declares a value with a grammar of its own. An error of `store` is one of usage.
  Option add_parsed(const std::string& declaration,
                    const std::function<Result<void>(const std::string&)>& store,
                    const std::string& help);
  // Declares a flag without a value.
  Option add_switch(const std::string& name, bool& target, const std::string& help);

  Command add_command(const std::string& name, const std::string& help);
  // Declares a subcommand that --help does not list.
  Command add_hidden_command(const std::string& name);
  // --help lists the subcommands in these groups, and skips names that were not declared.
  // REQUIRES: each subcommand that is not hidden is in a group.
  void group_commands(std::vector<CommandGroup> groups);
  // Sets the least number of subcommands, 0 or 1. At most one is accepted.
  void require_commands(std::size_t least);
  // Lets this command's flags also follow the subcommands that are declared after this call.
  void share_flags_with_commands();
  // Applies Option::last_wins() to the flags that are declared after this call.
  void let_last_values_win();
  void set_footer(const std::string& text);

  // Calls `action` after a successful parse that has chosen this command.
  void on_chosen(std::function<void()> action);
  bool is_chosen() const;

  // Returns this command's own flags without --help, in the order of their declaration.
  std::vector<Flag> flags() const;
  // Replaces the parsed value of a flag. REQUIRES: the flag exists and accepts the value.
  void replace_value(const std::string& name, const std::string& value);

 protected:
  CLI::App& app() const { return *app_; }

 private:
  CLI::App* app_;
};

class Program : public Command {
 public:
  // With a `version`, the program has --version.
  Program(const std::string& name, const std::string& about, const std::string& version = {});
  ~Program();
  Program(const Program&) = delete;
  Program& operator=(const Program&) = delete;

  // Returns nothing if the program should go on. Otherwise it has printed the help, the version or
  // an error, and returns the exit code. `arguments` do not include the program's name.
  std::optional<int> parse(const std::vector<std::string>& arguments);
  // Parses without printing. Errors: invalid_argument.
  Result<void> parse_quietly(const std::vector<std::string>& arguments);

 private:
  const std::unique_ptr<CLI::App> owned_;
};

}  // namespace keelson::cli
