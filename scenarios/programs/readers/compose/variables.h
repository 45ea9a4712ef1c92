// Variables in Compose files: ${NAME:-default} and its relatives, and the files that set them.
#pragma once

#include <map>
#include <string>

#include "scenarios/base/secrets/secrets.h"
#include "scenarios/programs/readers/compose/yaml.h"
#include "scenarios/programs/readers/images/real_files.h"

namespace keelson::compose {

using Variables = std::map<std::string, std::string>;

std::string value_or_empty(const Variables& variables, const std::string& name);

// Returns the value of a variable that a file asks for, or null. `secrets` learns of it. That holds
// for all functions below, too.
const std::string* take_variable(const std::string& name, const Variables& variables,
                                 scenarios::Secrets& secrets);

// Replaces the variables in all strings of the tree. Keys stay as they are.
Result<void> interpolate(Node& tree, const Variables& variables, scenarios::Secrets& secrets);

// Errors: those of images::read_file() and utf8_text().
Result<std::string> read_text_file(const images::Path& path);

// Returns what a file such as .env sets. Its values may use `outer`, else its earlier lines,
// and else what `earlier` files have set.
// With `is_raw` they have neither quotes nor variables.
Result<Variables> read_env_file(const images::Path& path, const Variables& outer, bool is_raw,
                                const Variables& earlier, scenarios::Secrets& secrets);

}  // namespace keelson::compose
