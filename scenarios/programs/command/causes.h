// CauseReader: finds FailureFacts::causes in the output of a failed test.
//
// Lists of known failures store a cause. So it has no line number and no value, but the error's
// words and the statement that has failed.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/programs/command/test_output.h"
#include "scenarios/programs/run/deployment/threads/source_texts.h"

namespace keelson::programs {

class CauseReader {
 public:
  // `list_sources` is that of SearchSetup.
  using ListSources = std::function<std::vector<std::string>(const std::string& folder)>;
  CauseReader(std::string folder, ListSources list_sources)
      : folder_(std::move(folder)), list_sources_(std::move(list_sources)) {}

  // The result is sorted, and not empty.
  std::vector<std::string> causes_of(const TestResults::Test& test);
  // A test of Go prints its logs like its failures, so only the source can tell.
  bool has_failed_check(const TestResults::Test& test);

 private:
  using Lines = std::vector<std::string>;

  Lines failed_checks(const Lines& lines, const std::string& test);
  std::string last_error(const Lines& lines, const std::string& test);
  std::string statement_at(const std::string& place, const std::string& context);
  std::string find_source(const std::string& name, const std::string& context);

  std::string folder_;
  ListSources list_sources_;
  std::optional<Lines> sources_;
  SourceTexts texts_;
};

// Returns the words in a form that a line of a list keeps as it is.
std::string as_cause(const std::string& words);

}  // namespace keelson::programs
