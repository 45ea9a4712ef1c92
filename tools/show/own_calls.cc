// Tested by tests/tools/gtest/test_cluster.py.
#include "tools/show/own_calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "scenarios/base/printed_text.h"
#include "scenarios/base/words.h"

namespace keelson::show {

namespace {

// A poll that gets its last answer again is no news. It joins the equal line since the latest news,
// so the reader still sees what each poll said after every change.
std::vector<OwnCall> fold_calls(const std::vector<OwnCall>& calls) {
  std::vector<OwnCall> kept;
  std::map<std::size_t, std::size_t> repeats;     // By position among the kept ones.
  std::map<std::string, std::size_t> since_news;  // It has the position of each text.
  std::map<std::string, std::string> last_texts;  // By the text without its answer.
  for (const OwnCall& call : calls) {
    // A poll may have the present time in its arguments.
    const std::size_t arrow = std::min(call.text.find(" -> "), call.text.size());
    std::string request = call.text.substr(0, arrow);
    if (call.is_poll) request = scenarios::without_numbers(request, scenarios::kDigitsOfTime);
    const std::string text = request + call.text.substr(arrow);
    const bool is_repeat = std::exchange(last_texts[request], text) == text &&
                           (call.is_poll || kept.back().text == text);
    if (!is_repeat) since_news.clear();
    const auto [line, is_new] = since_news.try_emplace(text, kept.size());
    if (is_new) {
      kept.push_back(call);
    } else {
      ++repeats[line->second];
    }
  }
  constexpr std::int64_t kSlowNs = 100'000'000;
  for (std::size_t position = 0; position < kept.size(); ++position) {
    OwnCall& call = kept[position];
    if (repeats.contains(position)) {
      call.text += fmt::format(" ({} times)", repeats[position] + 1);
    } else if (call.took >= kSlowNs) {
      call.text += fmt::format(" (it took {:.3f} s)", static_cast<double>(call.took) / 1e9);
    }
  }
  return kept;
}

}  // namespace

// An answer must not stand before a call that may have caused it. So if another call has begun
// meanwhile, the answer gets a line at its own time. A write also keeps the line of its beginning.
void add_own_call(const scenarios::OwnCallEvent& event, std::int64_t at, Timeline& timeline) {
  std::vector<OwnCall>& calls = timeline.own_calls;
  OwnCall line{.client = std::string(event.client),
               .text = sentence_of(event),
               .called = at,
               .number = event.number};
  if (event.answer.empty()) {
    line.text += " -> no answer yet";
    return calls.push_back(std::move(line));
  }
  const auto begun =
      std::ranges::find(calls.rbegin(), calls.rend(), event.number, &OwnCall::number);
  if (begun == calls.rend()) return;
  line.returned = at;
  line.is_poll = event.is_poll;
  line.took = at - begun->called;
  const auto may_be_cause = [](const OwnCall& each) {
    return each.number != 0 || (each.client.empty() && !each.is_log);
  };
  if (std::none_of(calls.rbegin(), begun, may_be_cause)) {
    line.called = begun->called;
    *begun = std::move(line);
    return;
  }
  if (event.is_poll) {
    calls.erase(std::next(begun).base());
  } else {
    begun->text = sentence_of(scenarios::OwnCallEvent{event.client, event.call}) + " ...";
    begun->returned = at;
  }
  calls.push_back(std::move(line));
}

void add_own_log(const scenarios::OwnLogEvent& piece, std::int64_t at, Timeline& timeline) {
  std::vector<OwnCall>& log = timeline.own_calls;
  for (const char letter : piece.text) {
    const bool goes_on = !log.empty() && log.back().is_log && log.back().client == piece.machine &&
                         log.back().called == at && log.back().returned == kNever;
    if (!goes_on) {
      log.push_back({std::string(piece.machine),
                     fmt::format("{} logs: ", piece.machine.empty() ? "the test" : piece.machine),
                     at});
      log.back().is_log = true;
    }
    if (letter == '\n') {
      log.back().returned = at;
    } else {
      log.back().text += letter;
    }
  }
}

bool has_own_calls(const Timeline& timeline) {
  return std::ranges::any_of(timeline.own_calls,
                             [](const OwnCall& each) { return each.number != 0; });
}

std::vector<OwnCall> calls_and_faults(const Timeline& timeline) {
  std::vector<OwnCall> all = timeline.own_calls;
  for (OwnCall& line : all) line.text = scenarios::printable_text(line.text);
  const bool has_calls = has_own_calls(timeline);
  for (const Event& event : timeline.events) {
    if (event.fault && has_calls)
      all.push_back({"", timeline.texts.all()[event.text], event.at, event.at});
  }
  std::ranges::stable_sort(all, {}, &OwnCall::called);
  return fold_calls(all);
}

std::string own_calls_as_text(const Timeline& timeline) {
  constexpr std::size_t kFirstLines = 10;
  constexpr std::size_t kLastLines = 30;
  const std::vector<OwnCall> calls = calls_and_faults(timeline);
  std::string text = has_own_calls(timeline) ? "  the test's calls:\n" : "  the test's log:\n";
  if (calls.empty()) text.clear();
  for (std::size_t i = 0; i < calls.size(); ++i) {
    if (i == kFirstLines && calls.size() > i + kLastLines + 1) {
      text += fmt::format("  {} more lines are on the page\n", calls.size() - kLastLines - i);
      i = calls.size() - kLastLines;
    }
    text += fmt::format("  {} {}\n", time_stamp(calls[i].called), calls[i].text);
  }
  if (timeline.parts)
    text += "  parts: " + (timeline.parts->empty() ? "none" : *timeline.parts) + "\n";
  return text;
}

std::string own_script_as_text(const Timeline& timeline) {
  constexpr std::size_t kLongestLine = 2000;  // A run that is hardly shrunk makes no useful test.
  const auto is_long = [](const std::string& line) { return line.size() > kLongestLine; };
  if (!timeline.is_shrunk || timeline.own_script.empty() ||
      std::ranges::any_of(timeline.own_script, is_long))
    return "";
  std::string text = "  to keep it as a test:\n";
  for (const std::string& line : timeline.own_script)
    text += "    " + scenarios::printable_text(line) + "\n";
  return text;
}

}  // namespace keelson::show
