// Tested by tests/tools/gtest/test_cluster.py.
#include "tools/show/own_calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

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
    std::string& last = last_texts[call.text.substr(0, call.text.find(" -> "))];
    const bool is_repeat = std::exchange(last, call.text) == call.text &&
                           (call.is_poll || kept.back().text == call.text);
    if (!is_repeat) since_news.clear();
    const auto [line, is_new] = since_news.try_emplace(call.text, kept.size());
    if (is_new) {
      kept.push_back(call);
    } else {
      ++repeats[line->second];
    }
  }
  for (const auto& [position, count] : repeats)
    kept[position].text += fmt::format(" ({} times)", count + 1);
  return kept;
}

}  // namespace

void add_own_call(const scenarios::OwnCallEvent& event, std::int64_t at, Timeline& timeline) {
  std::vector<OwnCall>& calls = timeline.own_calls;
  if (event.answer.empty())
    return calls.push_back(
        {std::string(event.client), sentence_of(event) + " -> no answer yet", at});
  const auto begun = std::find_if(calls.rbegin(), calls.rend(),
                                  [&](const OwnCall& each) { return each.client == event.client; });
  if (begun == calls.rend()) return;
  begun->text = sentence_of(event);
  begun->returned = at;
  begun->is_poll = event.is_poll;
}

std::vector<OwnCall> calls_and_faults(const Timeline& timeline) {
  std::vector<OwnCall> all = timeline.own_calls;
  if (all.empty()) return all;
  for (const Event& event : timeline.events) {
    if (event.fault) all.push_back({"", timeline.texts.all()[event.text], event.at, event.at});
  }
  std::ranges::stable_sort(all, {}, &OwnCall::called);
  return fold_calls(all);
}

std::string own_calls_as_text(const Timeline& timeline) {
  constexpr std::size_t kFirstLines = 10;
  constexpr std::size_t kLastLines = 30;
  const std::vector<OwnCall> calls = calls_and_faults(timeline);
  std::string text = calls.empty() ? "" : "  the test's calls:\n";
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

}  // namespace keelson::show
