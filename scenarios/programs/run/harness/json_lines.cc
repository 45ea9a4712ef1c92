// Tested by tests/scenarios/programs/test_workloads.py and test_antithesis.py.
#include "scenarios/programs/run/harness/json_lines.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <boost/locale/encoding_utf.hpp>
#include <utility>

#include "core/base/text.h"
#include "sim/kernel/channel.h"

namespace keelson::programs {

namespace {

// The history device claims to be a terminal, so programs such as jq add colors.
std::string without_colors(std::string_view line) {
  std::string plain;
  while (true) {
    const std::size_t begin = line.find("\x1b[");
    const std::size_t end = line.find('m', begin);
    if (end == std::string_view::npos) return plain.append(line);
    plain += line.substr(0, begin);
    line.remove_prefix(end + 1);
  }
}

// Each writer that opens the device may begin with a signature.
std::string cleaned(std::string_view line) {
  return spell_lone_surrogates(without_signature(without_colors(line)));
}

bool is_whole_object(std::string_view text) {
  if (!text.ends_with('}')) return false;
  boost::system::error_code failed;
  (void)boost::json::parse(spell_lone_surrogates(text), failed);
  return !failed;
}

// Returns the size of the word at the start of `text` if it is a number that JSON lacks, or 0.
std::size_t size_of_non_number(std::string_view text) {
  for (const std::string_view word :
       {"NaN", "-Infinity", "Infinity", "-nan", "nan", "-inf", "inf"}) {
    if (text.starts_with(word)) return word.size();
  }
  return 0;
}

bool is_control(char byte) {
  return static_cast<unsigned char>(byte) < ' ';
}

constexpr std::size_t kEscapeBytes = 6;

// True if the text begins with the escape of a surrogate whose second digit is one of `digits`.
bool begins_with_surrogate(std::string_view text, std::string_view digits) {
  return text.size() >= kEscapeBytes && (text.starts_with("\\ud") || text.starts_with("\\uD")) &&
         digits.contains(text[3]);
}

}  // namespace

std::vector<std::string> JsonLines::add(int process, BytesView bytes) {
  std::vector<std::string> lines;
  Pending& pending = by_process_[process];
  for (std::size_t end = 0; (end = bytes.find('\n')) != BytesView::npos;) {
    pending.line += bytes.substr(0, end);
    bytes.remove_prefix(end + 1);
    if (!pending.is_returned || !without_margins(pending.line).empty()) {
      lines.push_back(cleaned(pending.line));
    }
    pending = {};
  }
  pending.line += bytes;
  if (pending.line.size() > packaged::kMaxMessageBytes || is_whole_object(pending.line)) {
    lines.push_back(
        spell_lone_surrogates(std::exchange(pending, {.line = {}, .is_returned = true}).line));
  }
  if (pending.line.empty() && !pending.is_returned) by_process_.erase(process);
  return lines;
}

std::vector<std::string> JsonLines::finish() {
  std::vector<std::string> lines;
  for (const auto& [process, pending] : std::exchange(by_process_, {})) {
    if (!without_margins(pending.line).empty()) lines.push_back(cleaned(pending.line));
  }
  return lines;
}

std::string spell_lone_surrogates(std::string_view text) {
  std::string spelled;
  while (!text.empty()) {
    const bool is_high = begins_with_surrogate(text, "89abAB");
    std::size_t size = text.front() == '\\' ? 2 : 1;
    if (is_high && begins_with_surrogate(text.substr(kEscapeBytes), "cdefCDEF")) {
      size = 2 * kEscapeBytes;
    } else if (is_high || begins_with_surrogate(text, "cdefCDEF")) {
      spelled += '\\';
    }
    spelled += text.substr(0, size);
    text.remove_prefix(std::min(size, text.size()));
  }
  return spelled;
}

std::string repair_json(std::string_view text) {
  std::string repaired;
  bool is_in_string = false;
  while (!text.empty()) {
    const char first = text.front();
    std::size_t size = is_in_string ? 0 : size_of_non_number(text);
    if (size > 0) {
      repaired += "null";
    } else if (is_in_string && is_control(first)) {
      repaired += fmt::format("\\u{:04x}", static_cast<int>(first));
      size = 1;
    } else {
      if (first == '"') is_in_string = !is_in_string;
      size = first == '\\' ? std::min<std::size_t>(2, text.size()) : 1;
      repaired += text.substr(0, size);
    }
    text.remove_prefix(size);
  }
  return spell_lone_surrogates(repaired);
}

std::string excerpt(std::string_view text, std::size_t max_bytes) {
  // Reports are JSON, which must be valid UTF-8 whatever the program wrote.
  const std::string_view kept = text.substr(0, max_bytes);
  std::string shown = boost::locale::conv::utf_to_utf<char>(kept.data(), kept.data() + kept.size());
  std::replace_if(shown.begin(), shown.end(), is_control, ' ');
  return text.size() > max_bytes ? shown + "..." : shown;
}

}  // namespace keelson::programs
