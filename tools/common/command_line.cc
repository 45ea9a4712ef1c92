// Tested by tests/tools/test_help.py.
#include "tools/common/command_line.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <sstream>
#include <type_traits>
#include <utility>

#include "core/base/check.h"
#include "core/base/text.h"

namespace keelson::cli {

namespace {

constexpr std::size_t kHelpColumn = 34;
constexpr std::size_t kHelpWidth = 100;

std::string wrap(const std::string& text) {
  std::istringstream words(text);
  std::string wrapped;
  std::size_t column = kHelpColumn;
  for (std::string word; words >> word;) {
    if (!wrapped.empty()) {
      const bool fits = column + 1 + word.size() <= kHelpWidth;
      wrapped += fits ? ' ' : '\n';
      column = fits ? column + 1 : kHelpColumn;
    }
    wrapped += word;
    column += word.size();
  }
  return wrapped;
}

bool is_list(const CLI::Option& option) {
  return option.get_items_expected_max() > 1;
}

// Prints "--nodes N    Number of nodes (1 to 9; default: 3)".
class HelpFormatter final : public CLI::Formatter {
 public:
  explicit HelpFormatter(std::vector<CommandGroup> groups = {}) : groups_(std::move(groups)) {
    column_width(kHelpColumn);
  }

  std::string make_subcommands(const CLI::App* app, CLI::AppFormatMode mode) const override {
    if (groups_.empty()) return Formatter::make_subcommands(app, mode);
    std::map<std::string, const CLI::App*> left;
    for (const CLI::App* const command : app->get_subcommands({})) {
      if (!command->get_group().empty()) left[command->get_name()] = command;
    }
    std::string text;
    for (const CommandGroup& group : groups_) {
      text += fmt::format("\nSubcommands {}:\n", group.task);
      for (const std::string& name : group.names) {
        if (const auto command = left.extract(name)) text += make_subcommand(command.mapped());
      }
    }
    CHECK(left.empty());
    return text;
  }

  std::string make_option_opts(const CLI::Option* option) const override {
    if (option->get_type_name().empty()) return {};
    return " " + option->get_type_name() + (is_list(*option) ? " ..." : "");
  }

  std::string make_option_desc(const CLI::Option* option) const override {
    std::vector<std::string> notes;
    // The option's text holds the accepted values.
    if (!option->get_option_text().empty()) notes.push_back(option->get_option_text());
    if (option->get_required()) {
      notes.emplace_back("required");
    } else if (!option->get_default_str().empty()) {
      notes.push_back("default: " + option->get_default_str());
    }
    if (!option->get_envname().empty()) notes.push_back("variable: " + option->get_envname());
    for (const auto* other : option->get_needs()) notes.push_back("needs " + other->get_name());
    for (const auto* other : option->get_excludes()) {
      notes.push_back("not with " + other->get_name());
    }
    if (notes.empty()) return wrap(option->get_description());
    return wrap(fmt::format("{} ({})", option->get_description(), fmt::join(notes, "; ")));
  }

 private:
  const std::vector<CommandGroup> groups_;
};

// Rejects each value for which `accepts` is false. `expected` completes "the value is not ...".
void check(CLI::Option& option, const std::string& expected,
           const std::function<bool(const std::string&)>& accepts) {
  option.check([expected, accepts](const std::string& text) {
    return accepts(text) ? std::string() : fmt::format("'{}' is not {}", text, expected);
  });
}

template <typename Number>
void check_range(CLI::Option& option, Number least, Number most) {
  const std::string range = fmt::format("{} to {}", least, most);
  option.option_text(range);
  check(option, "in the range " + range, [least, most](const std::string& text) {
    Number number{};
    return CLI::detail::lexical_cast(text, number) && number >= least && number <= most;
  });
}

template <typename Number>
void check_is_number(CLI::Option& option) {
  check(option, std::is_integral_v<Number> ? "a valid whole number" : "a number",
        [](const std::string& text) {
          Number number{};
          return text.empty() || CLI::detail::lexical_cast(text, number);
        });
}

// Splits "--seed N" into "--seed" and "N".
std::pair<std::string, std::string> split_declaration(const std::string& declaration) {
  const std::size_t space = declaration.find(' ');
  CHECK(space != std::string::npos);
  return {declaration.substr(0, space), declaration.substr(space + 1)};
}

// Returns the program and the subcommands that parsing has reached, the outermost first.
std::vector<const CLI::App*> chosen_commands(const CLI::App& program) {
  std::vector<const CLI::App*> path = {&program};
  while (!path.back()->get_subcommands().empty()) {
    path.push_back(path.back()->get_subcommands().front());
  }
  return path;
}

// Returns a correction for the first unknown word, or an empty string if no known word is similar.
std::string suggest(const CLI::App& program) {
  const auto path = chosen_commands(program);
  std::vector<std::string> flags;
  for (const CLI::App* command : path) {
    for (const CLI::Option* option : command->get_options()) {
      for (const std::string& name : option->get_lnames()) flags.push_back("--" + name);
    }
  }
  std::vector<std::string> commands;
  for (const CLI::App* command : path.back()->get_subcommands({})) {
    commands.push_back(command->get_name());
  }
  for (const std::string& argument : program.remaining(true)) {
    const std::string word = argument.substr(0, argument.find('='));
    const bool is_flag = word.starts_with("--");
    const std::string meant = nearest(word, is_flag ? flags : commands);
    if (meant.empty() || meant == word) continue;
    return fmt::format("unknown {} '{}'; did you mean '{}'?", is_flag ? "flag" : "command", word,
                       meant);
  }
  return {};
}

void print_usage_error(const CLI::App& program, const CLI::ParseError& error) {
  std::string command;
  for (const CLI::App* each : chosen_commands(program)) command += each->get_name() + " ";
  fmt::print(stderr, "{}: {}\n", program.get_name(), error.what());
  const std::string suggestion = suggest(program);
  if (!suggestion.empty()) fmt::print(stderr, "{}: {}\n", program.get_name(), suggestion);
  fmt::print(stderr, "Run `{}--help` for usage.\n", command);
}

// CLI11 takes its arguments in reverse order.
std::vector<std::string> reversed(const std::vector<std::string>& arguments) {
  return {arguments.rbegin(), arguments.rend()};
}

}  // namespace

Option& Option::required() {
  option_->required();
  return *this;
}

Option& Option::by_default(const std::string& text) {
  option_->default_str(text);
  return *this;
}

Option& Option::environment(const std::string& variable) {
  option_->envname(variable);
  return *this;
}

Option& Option::needs(const Option& other) {
  option_->needs(other.option_);
  return *this;
}

Option& Option::excludes(const Option& other) {
  option_->excludes(other.option_);
  return *this;
}

Option& Option::range(std::int64_t least, std::int64_t most) {
  check_range(*option_, least, most);
  // Such a bound only prevents an overflow, and would distract a reader.
  if (most >= 1 << 30) option_->option_text(least > 0 ? fmt::format("at least {}", least) : "");
  return *this;
}

Option& Option::decimal_range(double least, double most) {
  check_range(*option_, least, most);
  return *this;
}

Option& Option::one_of(const std::vector<std::string>& words) {
  const std::string expected = fmt::format("one of {}", fmt::join(words, ", "));
  option_->option_text(expected);
  check(*option_, expected, [words](const std::string& text) {
    return std::find(words.begin(), words.end(), text) != words.end();
  });
  return *this;
}

Option& Option::one_of_any_case(const std::vector<std::string>& words) {
  option_->transform([](const std::string& text) { return to_lower(text); });
  return one_of(words);
}

Option& Option::size_units(int kilobyte) {
  CHECK(kilobyte == 1000 || kilobyte == 1024);
  option_->transform(CLI::AsSizeValue(kilobyte == 1000).description(""));
  return *this;
}

Option& Option::last_wins() {
  option_->take_last();
  return *this;
}

Option& Option::comma_separated() {
  option_->delimiter(',')->transform(
      [](const std::string& text) { return std::string(without_margins(text)); });
  return *this;
}

template <typename T>
Option Command::add(const std::string& declaration, T& target, const std::string& help) {
  const auto [name, value_name] = split_declaration(declaration);
  CLI::Option* const option = app_->add_option(name, target, help)->type_name(value_name);
  if constexpr (std::is_arithmetic_v<T>) {
    option->default_str(fmt::format("{}", target));
    check_is_number<T>(*option);
  } else if constexpr (std::is_same_v<T, std::string>) {
    option->default_str(target);
  } else if constexpr (std::is_same_v<T, std::optional<std::uint64_t>>) {
    check_is_number<std::uint64_t>(*option);
  }
  return Option(option);
}

template Option Command::add(const std::string&, std::string&, const std::string&);
template Option Command::add(const std::string&, std::vector<std::string>&, const std::string&);
template Option Command::add(const std::string&, double&, const std::string&);
template Option Command::add(const std::string&, int&, const std::string&);
template Option Command::add(const std::string&, std::int64_t&, const std::string&);
template Option Command::add(const std::string&, std::uint16_t&, const std::string&);
template Option Command::add(const std::string&, std::uint32_t&, const std::string&);
template Option Command::add(const std::string&, std::uint64_t&, const std::string&);
template Option Command::add(const std::string&, std::optional<std::uint64_t>&, const std::string&);

Option Command::add_number(const std::string& declaration,
                           const std::function<void(std::uint32_t)>& store,
                           const std::string& help) {
  const auto [name, value_name] = split_declaration(declaration);
  CLI::Option* const option =
      app_->add_option_function<std::uint32_t>(name, store, help)->type_name(value_name);
  check_is_number<std::uint32_t>(*option);
  return Option(option);
}

Option Command::add_parsed(const std::string& declaration,
                           const std::function<Result<void>(const std::string&)>& store,
                           const std::string& help) {
  const auto [name, value_name] = split_declaration(declaration);
  const auto parse = [store, flag = std::string(name)](const std::string& value) {
    const Result<void> stored = store(value);
    if (!stored) throw CLI::ValidationError(flag, stored.error().message);
  };
  CLI::Option* const option = app_->add_option_function<std::string>(name, parse, help);
  return Option(option->type_name(value_name)->trigger_on_parse());  // The flag may be repeated.
}

Option Command::add_switch(const std::string& name, bool& target, const std::string& help) {
  return Option(app_->add_flag(name, target, help));
}

Command Command::add_command(const std::string& name, const std::string& help) {
  return Command(app_->add_subcommand(name, help));
}

Command Command::add_hidden_command(const std::string& name) {
  return Command(app_->add_subcommand(name)->group(""));
}

void Command::group_commands(std::vector<CommandGroup> groups) {
  app_->formatter(std::make_shared<HelpFormatter>(std::move(groups)));
}

void Command::require_commands(std::size_t least) {
  app_->require_subcommand(least, 1);
}

void Command::share_flags_with_commands() {
  app_->fallthrough();
}

void Command::let_last_values_win() {
  app_->option_defaults()->take_last();
}

void Command::set_footer(const std::string& text) {
  app_->footer(text);
}

void Command::on_chosen(std::function<void()> action) {
  app_->callback(std::move(action));
}

bool Command::is_chosen() const {
  return app_->parsed();
}

std::vector<Flag> Command::flags() const {
  std::vector<Flag> flags;
  for (const CLI::Option* option : app_->get_options()) {
    if (option == app_->get_help_ptr() || option->get_lnames().empty()) continue;
    flags.push_back({.name = "--" + option->get_lnames().front(),
                     .value_name = option->get_type_name(),
                     .is_list = is_list(*option)});
    if (!option->empty()) flags.back().value = option->results().back();
  }
  return flags;
}

void Command::replace_value(const std::string& name, const std::string& value) {
  CLI::Option* const option = app_->get_option_no_throw(name);
  CHECK(option != nullptr);
  option->clear();
  option->add_result(value);
  option->run_callback();
}

Program::Program(const std::string& name, const std::string& about, const std::string& version)
    : Command(new CLI::App(about, name)), owned_(&app()) {
  app().formatter(std::make_shared<HelpFormatter>());
  app().set_help_flag("-h,--help", "Print this help and exit");
  if (!version.empty()) app().set_version_flag("--version", version, "Print the version and exit");
}

Program::~Program() = default;

std::optional<int> Program::parse(const std::vector<std::string>& arguments) {
  try {
    app().parse(reversed(arguments));
  } catch (const CLI::Success& request) {  // --help or --version.
    return app().exit(request);
  } catch (const CLI::ParseError& error) {
    print_usage_error(app(), error);
    return kBadUsage;
  }
  return std::nullopt;
}

Result<void> Program::parse_quietly(const std::vector<std::string>& arguments) {
  try {
    app().parse(reversed(arguments));
  } catch (const CLI::ParseError& error) {
    return Error{ErrorCode::invalid_argument, error.what()};
  }
  return {};
}

}  // namespace keelson::cli
