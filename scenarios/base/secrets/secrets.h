// Secrets: the variables that a scenario has taken from its caller. No report shows their values.
//
// Text for people has "$NAME" in the place of a value. Text that must give the same run again, such
// as a command or a .repro file, has the placeholder "{{env:NAME}}".
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::scenarios {

// The value of `--env NAME=VALUE` reaches the workers in a variable with this before its name.
// Under its own name, one such as LD_PRELOAD would change the workers themselves.
inline constexpr const char* kPrefixOfGivenVariable = "KEELSON_ENV_";

// True for every value of the caller that has six or more bytes. But a variable that steers a
// toolchain also needs a name such as CARGO_REGISTRY_TOKEN, or a URL with a password.
bool is_secret(const std::string& name, std::string_view value);

std::string placeholder_of(std::string_view name);

class Secrets {
 public:
  // --- for the readers of a scenario ---

  // The scenario asks for this variable. Returns its value, or null if `variables` lack it.
  const std::string* take(const std::string& name,
                          const std::map<std::string, std::string>& variables);
  // The scenario takes whatever a file has, so it cannot ask for a name that the file lacks.
  void note_file_of_variables() { has_file_of_variables_ = true; }
  // A scenario file spells this value out, so only its name or a password makes it a secret.
  void add_written(const std::string& name, const std::string& value);
  // Every report shows this text, such as a machine's name. To mask it would only give it away.
  void reveal(std::string_view text);

  // --- for reports ---

  bool empty() const { return secrets_.empty(); }
  // It finds the spellings of spellings.h. To mask a text twice changes nothing more.
  std::string masked(std::string_view text) const;
  // The same, but the name of the promise stays.
  std::string masked_fingerprint(std::string_view fingerprint) const;
  // Returns the name of a test as its runner knows it.
  std::string unmasked(std::string test) const;

  // --- for stored runs ---

  std::string with_placeholders(std::string_view text) const;
  std::string without_placeholders(std::string text) const;
  // Returns the variables that had a value. A run may depend on each.
  std::vector<std::string> needed() const;
  // True if the scenario would take the variable, and got no value. CI makes a missing secret
  // empty.
  bool lacks(const std::string& name) const;
  // Returns three digits that tell most values of a setting apart, and are too few to reveal one.
  // It is empty for a variable that is not masked, or that looks secret.
  std::string short_digest(const std::string& name) const;

 private:
  struct Secret {
    std::string name;
    std::string value;
    std::string placeholder;
    std::set<std::string> forms;
    bool looks_secret = false;
  };

  void add(const std::string& name, const std::string& value);

  std::vector<Secret> secrets_;  // Of two with the same value, the first one names it.
  std::set<std::string> given_;
  std::set<std::string> missing_;
  bool has_file_of_variables_ = false;
};

}  // namespace keelson::scenarios
