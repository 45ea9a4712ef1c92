// Tested by tests/scenarios/command/test_output_test.cc.
#include "scenarios/run/command/test_output.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <deque>
#include <map>
#include <pugixml.hpp>
#include <sstream>

#include "core/base/text.h"
#include "scenarios/run/command/test_formats.h"
#include "scenarios/stage/printed_text.h"

namespace keelson::programs {

// Some frameworks give the reason first, and others last.
class OutputExcerpt {
 public:
  void add(std::string_view line) {
    constexpr std::size_t kLinesAtEachEnd = 10;
    if (without_margins(line).empty()) return;
    (first_.size() < kLinesAtEachEnd ? first_ : last_).push_back(fmt::format("{}\n", line));
    if (last_.size() <= kLinesAtEachEnd) return;
    last_.pop_front();
    ++left_out_;
  }

  std::string text() const {
    return fmt::format("{}{}{}", fmt::join(first_, ""),
                       left_out_ == 0 ? "" : fmt::format("[{} more lines]\n", left_out_),
                       fmt::join(last_, ""));
  }

 private:
  std::deque<std::string> first_;
  std::deque<std::string> last_;
  std::size_t left_out_ = 0;
};

namespace {

constexpr std::size_t kMaxTestLineBytes = 1000;
constexpr std::size_t kMaxPrintedXmlBytes = std::size_t{16} << 20;
constexpr std::size_t kMaxFailedTests = 1000;

// One test is "Cart.adds" here and "cart.py::Cart::adds" there.
std::string letters_of(std::string name) {
  constexpr std::string_view kJestsArrow = "›";
  for (std::size_t at = 0; (at = name.find(kJestsArrow)) != name.npos;)
    name.erase(at, kJestsArrow.size());
  std::erase_if(name, [](unsigned char each) { return each < 0x80 && std::isalnum(each) == 0; });
  return name;
}

void read_junit_case(pugi::xml_node test, TestResults& results) {
  if (!test.child("skipped").empty()) return;
  ++results.count;
  const pugi::xml_node failure = test.child(test.child("failure").empty() ? "error" : "failure");
  if (failure.empty() || results.failed.size() >= kMaxFailedTests) return;
  const std::string group = test.attribute("classname").value();
  const std::string own = test.attribute("name").value();
  std::string name = scenarios::printable_text(own.starts_with(group) ? own : group + "." + own);
  std::ranges::replace(name, '\n', ' ');
  std::istringstream lines(fmt::format("{}\n{}\n{}\n{}", failure.attribute("message").value(),
                                       failure.text().get(), test.child_value("system-out"),
                                       test.child_value("system-err")));
  OutputExcerpt output;
  for (std::string line; std::getline(lines, line);) output.add(line.substr(0, kMaxTestLineBytes));
  results.failed.push_back({name, output.text()});
}

// A test may be printed and also be in a file, or be read by two formats.
void add_new_tests(const std::vector<TestResults::Test>& more,
                   std::vector<TestResults::Test>& all) {
  std::vector<std::string> known(all.size());
  std::ranges::transform(all, known.begin(), letters_of, &TestResults::Test::name);
  for (const TestResults::Test& test : more) {
    const std::string end = letters_of(test.name.substr(test.name.rfind('.') + 1));
    const auto is_same = [&](const std::string& name) { return name.ends_with(end); };
    if (std::ranges::none_of(known, is_same)) all.push_back(test);
  }
}

}  // namespace

// Reads the lines as those of one format.
class TestOutput::Reader {
 public:
  explicit Reader(const TestFormat& format) : format_(&format) {}

  // `text` is the line without its margins.
  void read(std::string_view line, std::string_view text) {
    if (!heading_.empty()) return extend_heading(text);
    bool has_matched = false;
    for (const LineRule& rule : format_->rules) {
      if (has_matched && rule.meaning != LineMeaning::counts) continue;
      if (rule.needs_section && !is_in_section_) continue;
      const std::optional<std::string_view> marked = match_line(rule.pattern, text);
      if (!marked) continue;
      is_in_section_ |= rule.meaning == LineMeaning::panics;
      if (rule.meaning == LineMeaning::is_output || rule.meaning == LineMeaning::panics) break;
      apply(rule.meaning, std::string(*marked), text, has_matched);
      has_matched = true;
    }
    if (!has_matched && current_ != nullptr) current_->add(line);
  }

  TestResults results() const {
    TestResults found = results_;
    if (passed_ > 0) found.count = passed_ + failed_.size();
    for (const Failed& each : failed_) {
      // Go also reports the test around a subtest.
      const std::string below = each.name + "/";
      const auto is_part = [&](const Failed& other) { return other.name.starts_with(below); };
      if (std::ranges::none_of(failed_, is_part))
        found.failed.push_back({each.name, each.output.text()});
    }
    for (const auto& [name, output] : running_) found.unfinished.push_back({name, output.text()});
    return found;
  }
  bool has_uncounted_tests() const { return has_uncounted_tests_; }

 private:
  struct Failed {
    std::string name;
    OutputExcerpt output = {};
    bool has_full_name = false;
  };

  void apply(LineMeaning meaning, const std::string& marked, std::string_view line,
             bool is_second) {
    const bool was_in_test = current_ != nullptr;
    current_ = nullptr;
    switch (meaning) {
      case LineMeaning::begins:
        if (find_failed(marked) == nullptr) current_ = &running_[marked];
        break;
      case LineMeaning::stops:
        running_.erase(marked);
        break;
      case LineMeaning::has_failed:
        (void)fail(marked);
        break;
      case LineMeaning::fails_below:
        current_ = fail(marked);
        break;
      case LineMeaning::heading:
        return extend_heading(marked);
      case LineMeaning::details:
        if (running_.contains(marked)) current_ = &running_[marked];
        break;
      case LineMeaning::full_name:
        return give_full_name(marked, line);
      case LineMeaning::counts:
        if (!is_second) is_in_section_ = false;
        return add_count(marked);
      case LineMeaning::one_passed:
        ++passed_;
        break;
      case LineMeaning::some_passed:
        has_uncounted_tests_ = true;
        break;
      case LineMeaning::cached:
        results_.cached_line = line;
        [[fallthrough]];
      case LineMeaning::none_ran:
        results_.is_count_known = true;
        break;
      case LineMeaning::was_a_suite:
        if (was_in_test && failed_.size() > 1) failed_.pop_back();
        break;
      case LineMeaning::opens_section:
      case LineMeaning::closes_section:
        is_in_section_ = meaning == LineMeaning::opens_section;
        break;
      case LineMeaning::separates:
      case LineMeaning::panics:
      case LineMeaning::is_output:
        break;
    }
  }

  void add_count(std::string_view digits) {
    std::uint32_t count = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), count);
    results_.count += count;
    results_.is_count_known = true;
  }

  Failed* find_failed(const std::string& name) {
    const auto found = std::ranges::find(failed_, name, &Failed::name);
    return found == failed_.end() ? nullptr : &*found;
  }

  // Returns the test's output, or null if there are too many failures.
  OutputExcerpt* fail(const std::string& name) {
    const auto begun = running_.extract(name);
    if (Failed* const known = find_failed(name)) return &known->output;
    if (name.empty() || failed_.size() >= kMaxFailedTests) return nullptr;
    failed_.push_back({name, begun ? begun.mapped() : OutputExcerpt()});
    return &failed_.back().output;
  }

  void extend_heading(std::string_view text) {
    heading_ += fmt::format("{}{}", heading_.empty() ? "" : " ", text);
    if (!text.ends_with(':') && !text.empty()) return;
    if (!heading_.empty()) heading_.pop_back();
    current_ = fail(std::exchange(heading_, ""));
  }

  void give_full_name(const std::string& name, std::string_view line) {
    const std::string letters = letters_of(name);
    const auto shorter = std::ranges::find_if(failed_, [&](const Failed& each) {
      return !each.has_full_name && letters.ends_with(letters_of(each.name));
    });
    if (shorter != failed_.end()) {
      shorter->name = name;
    } else if (OutputExcerpt* const output = fail(name)) {
      output->add(line);
    }
    if (Failed* const test = find_failed(name)) test->has_full_name = true;
  }

  const TestFormat* format_;
  TestResults results_;  // It lacks the tests.
  std::deque<Failed> failed_;
  std::map<std::string, OutputExcerpt> running_;
  OutputExcerpt* current_ = nullptr;  // It gets the lines that no rule matches.
  std::string heading_;               // The beginning of a name that has several lines.
  std::uint64_t passed_ = 0;
  bool is_in_section_ = false;
  bool has_uncounted_tests_ = false;
};

TestOutput::TestOutput() : readers_(test_formats().begin(), test_formats().end()) {}

TestOutput::~TestOutput() = default;

void TestOutput::add(int descriptor, std::string_view bytes) {
  const std::size_t xml = printed_xml_.empty() ? bytes.find("<testsuite") : 0;
  if (descriptor == 1 && xml != bytes.npos && printed_xml_.size() < kMaxPrintedXmlBytes) {
    printed_xml_ += bytes.substr(xml);
  }
  std::string& line = partial_lines_.at(descriptor - 1);
  while (true) {
    const std::size_t end = bytes.find('\n');
    line += bytes.substr(0, std::min(end, kMaxTestLineBytes - line.size()));
    if (end == bytes.npos) return;
    end_line(line);
    bytes.remove_prefix(end + 1);
  }
}

void TestOutput::end_line(std::string& line) {
  const std::string plain = scenarios::printable_text(line);
  const std::string_view text = without_margins(plain);
  for (Reader& reader : readers_) reader.read(plain, text);
  line.clear();
}

void TestOutput::add_file(std::string_view content) {
  pugi::xml_document document;
  // After an error, the document has all that came before it.
  (void)document.load_buffer(content.data(), content.size());
  if (!std::string_view(document.document_element().name()).starts_with("testsuite")) return;
  of_junit_.is_count_known = true;
  for (const auto& test : document.select_nodes("//testcase"))
    read_junit_case(test.node(), of_junit_);
}

TestResults TestOutput::finish() {
  TestResults all;
  for (std::string& line : partial_lines_) {
    for (const std::string_view pattern : kLinesOfRunningTests) {
      const auto name = match_line(pattern, without_margins(line));
      if (name) all.unfinished.push_back({scenarios::printable_text(*name)});
    }
    end_line(line);
  }
  add_file(printed_xml_);
  const auto add_results = [&](const TestResults& more) {
    add_new_tests(more.failed, all.failed);
    add_new_tests(more.unfinished, all.unfinished);
    all.count = std::max(all.count, more.count);  // One framework may run another.
    all.is_count_known |= more.is_count_known || more.count > 0;
    if (all.cached_line.empty()) all.cached_line = more.cached_line;
  };
  for (const Reader& reader : readers_) add_results(reader.results());
  add_results(of_junit_);
  if (all.count < all.failed.size() ||
      std::ranges::any_of(readers_, &Reader::has_uncounted_tests)) {
    all.is_count_known = false;
  }
  return all;
}

}  // namespace keelson::programs
