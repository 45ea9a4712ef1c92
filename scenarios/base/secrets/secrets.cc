// Tested by tests/tools/simulate/secrets_test.cc and tests/tools/test_secrets.py.
#include "scenarios/base/secrets/secrets.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <cctype>
#include <cstdint>
#include <functional>
#include <iterator>
#include <tuple>

#include "core/base/bytes.h"
#include "scenarios/base/secrets/spellings.h"
#include "scenarios/base/secrets/toolchain_variables.h"

namespace keelson::scenarios {

namespace {

bool has_password_in_url(std::string_view value) {
  const std::size_t scheme = value.find("://");
  if (scheme == value.npos) return false;
  value.remove_prefix(scheme + 3);
  return value.find('@') < value.find('/') || has_password_in_url(value);
}

bool looks_secret(std::string_view name, std::string_view value) {
  constexpr std::string_view kMarks[] = {"TOKEN_", "SECRET",     "PASSW",  "PASSPHRASE", "_PASS_",
                                         "KEY_",   "CREDENTIAL", "_AUTH_", "COOKIE"};
  std::string words = "_";
  for (const unsigned char each : name) words += static_cast<char>(std::toupper(each));
  words += '_';
  const auto is_in_name = [&](std::string_view mark) { return words.contains(mark); };
  return value.size() >= kShortestSecret &&
         (std::ranges::any_of(kMarks, is_in_name) || has_password_in_url(value));
}

}  // namespace

bool is_secret(const std::string& name, std::string_view value) {
  return steers_toolchain(name) ? looks_secret(name, value) : value.size() >= kShortestSecret;
}

std::string placeholder_of(std::string_view name) {
  return fmt::format("{{{{env:{}}}}}", name);
}

const std::string* Secrets::take(const std::string& name,
                                 const std::map<std::string, std::string>& variables) {
  const auto found = variables.find(name);
  if (found == variables.end() || found->second.empty()) missing_.insert(name);
  if (found == variables.end()) return nullptr;
  if (!steers_toolchain(name)) given_.insert(name);
  if (is_secret(name, found->second)) add(name, found->second);
  return &found->second;
}

void Secrets::add_written(const std::string& name, const std::string& value) {
  if (looks_secret(name, value)) add(name, value);
}

void Secrets::add(const std::string& name, const std::string& value) {
  const auto is_it = [&](const Secret& each) { return each.name == name && each.value == value; };
  if (std::ranges::any_of(secrets_, is_it)) return;
  // The files of two services may give one name different values.
  const auto earlier = std::ranges::count(secrets_, name, &Secret::name);
  secrets_.push_back(
      {.name = name,
       .value = value,
       .placeholder = placeholder_of(earlier == 0 ? name : fmt::format("{}:{}", name, earlier + 1)),
       .forms = forms_of(value),
       .looks_secret = looks_secret(name, value)});
  // Stored fingerprints have the first name that looks secret.
  std::ranges::stable_sort(
      secrets_, {}, [](const Secret& each) { return std::tuple(!each.looks_secret, each.name); });
}

void Secrets::reveal(std::string_view text) {
  std::erase_if(secrets_,
                [&](const Secret& each) { return each.value == text && !each.looks_secret; });
}

std::string Secrets::masked(std::string_view text) const {
  if (empty()) return std::string(text);
  std::string shown;
  for (std::size_t at = 0; at < text.size();) {
    const Secret* found = nullptr;
    std::size_t longest = 0;
    for (const Secret& secret : secrets_) {
      const bool is_masked = text[at] == '$' && text.substr(at + 1).starts_with(secret.name);
      std::size_t size = is_masked ? 1 + secret.name.size() : 0;
      for (const std::string& form : secret.forms)
        size = std::max(size, size_of_spelling(text, at, form));
      if (size <= longest) continue;
      longest = size;
      found = &secret;
    }
    shown += found == nullptr ? std::string(1, text[at]) : "$" + found->name;
    at += std::max<std::size_t>(longest, 1);
  }
  return shown;
}

std::string Secrets::masked_fingerprint(std::string_view fingerprint) const {
  const std::size_t kind = fingerprint.find('/') + 1;  // 0 without a promise.
  return std::string(fingerprint.substr(0, kind)) + masked(fingerprint.substr(kind));
}

std::string Secrets::unmasked(std::string test) const {
  // One name may begin with another.
  std::map<std::string, std::string, std::greater<>> values;
  for (const Secret& secret : secrets_) values.emplace("$" + secret.name, secret.value);
  for (const auto& [mask, value] : values) boost::replace_all(test, mask, value);
  return test;
}

std::string Secrets::with_placeholders(std::string_view text) const {
  std::string stored;
  while (!text.empty()) {
    const auto size_here = [&](const Secret& each) {
      return text.starts_with(each.value) ? each.value.size() : 0;
    };
    const auto longest = std::ranges::max_element(secrets_, {}, size_here);
    const std::size_t size = longest == secrets_.end() ? 0 : size_here(*longest);
    stored += size == 0 ? text.substr(0, 1) : std::string_view(longest->placeholder);
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return stored;
}

std::string Secrets::without_placeholders(std::string text) const {
  for (const Secret& secret : secrets_) boost::replace_all(text, secret.placeholder, secret.value);
  return text;
}

std::vector<std::string> Secrets::needed() const {
  std::vector<std::string> names;
  // One Compose file may lack a variable that another has.
  std::ranges::set_difference(given_, missing_, std::back_inserter(names));
  return names;
}

bool Secrets::lacks(const std::string& name) const {
  return missing_.contains(name) || (has_file_of_variables_ && !given_.contains(name));
}

std::string Secrets::short_digest(const std::string& name) const {
  constexpr std::uint64_t kDigests = 0x1000;
  const auto secret = std::ranges::find(secrets_, name, &Secret::name);
  if (secret == secrets_.end() || secret->looks_secret) return "";
  return fmt::format("{:03x}", hash64(name + "=" + secret->value) % kDigests);
}

}  // namespace keelson::scenarios
