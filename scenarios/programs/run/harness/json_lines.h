// JsonLines: cuts what the processes of one program write to a device into lines.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"

namespace keelson::programs {

class JsonLines {
 public:
  // Returns the lines that these bytes complete, without their line ends and color codes. A whole
  // JSON object is complete without a newline. A line that grows past packaged::kMaxMessageBytes is
  // returned at once, so the caller can refuse it.
  std::vector<std::string> add(int process, BytesView bytes);
  // Returns the unfinished lines, and forgets them.
  std::vector<std::string> finish();

 private:
  struct Pending {
    std::string line;
    bool is_returned = false;  // The line was returned before its newline came.
  };
  std::map<int, Pending> by_process_;
};

// JSON's grammar allows half of a surrogate pair, and Python writes one for each byte that is not
// UTF-8. The parser refuses it. This turns such an escape into its six characters, so that strings
// that differed still differ.
std::string spell_lone_surrogates(std::string_view text);

// Returns the text with those, and the two faults repaired that SDKs have in their JSON: control
// characters in strings, and numbers such as NaN and -inf, which become null.
std::string repair_json(std::string_view text);

// Returns the beginning of the text, on one line, for a message.
std::string excerpt(std::string_view text, std::size_t max_bytes = 200);

}  // namespace keelson::programs
