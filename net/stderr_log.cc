// Tested by tests/net/stderr_log_test.cc.
#include "net/stderr_log.h"

#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <climits>
#include <iterator>

namespace keelson {

namespace {

bool is_control(char c) {
  const auto octet = static_cast<unsigned char>(c);
  return octet < 0x20 || octet == 0x7f;
}

// RFC 8259 §7. What is not UTF-8 stays as it is: a log line is no place to lose evidence.
void append_quoted(std::string& out, std::string_view text) {
  out += '"';
  for (const char c : text) {
    if (is_control(c)) {
      fmt::format_to(std::back_inserter(out), "\\u{:04x}", static_cast<unsigned char>(c));
      continue;
    }
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  out += '"';
}

}  // namespace

void StderrLog::event(std::string_view component, std::string_view text) {
  // A pipe that can be written to at all has room for PIPE_BUF octets.
  std::string line = line_of(component, text);
  if (line.size() > PIPE_BUF) line = line_of(component, std::string(text.substr(0, 600)) + " ...");
  // Whoever reads the log may have stopped doing so, and a write would wait for them.
  pollfd reader{.fd = descriptor_, .events = POLLOUT, .revents = 0};
  if (poll(&reader, 1, 0) != 1 || (reader.revents & POLLOUT) == 0) {
    ++lost_;
    return;
  }
  if (lost_ > 0) {
    const std::string gap =
        line_of("log", fmt::format("{} lines were lost: standard error was not being read", lost_));
    lost_ = 0;
    line.insert(0, gap);
    if (line.size() > PIPE_BUF) line = gap;
  }
  [[maybe_unused]] const ssize_t written = write(descriptor_, line.data(), line.size());
}

std::string StderrLog::line_of(std::string_view component, std::string_view text) const {
  std::string line =
      format_ == LogFormat::json ? as_json(component, text) : as_text(component, text);
  return line + '\n';
}

std::string StderrLog::as_text(std::string_view component, std::string_view text) const {
  const std::int64_t ms = (clock_.now() - start_).count() / 1'000'000;
  std::string line;
  fmt::format_to(std::back_inserter(line), "[{:>3}.{:03}s] {} {}: {}", ms / 1000, ms % 1000, node_,
                 component, text);
  // Text may quote a stranger: an event stays one line, and a terminal is not steered by it.
  for (char& c : line) {
    if (is_control(c)) c = ' ';
  }
  return line;
}

std::string StderrLog::as_json(std::string_view component, std::string_view text) const {
  std::string line = fmt::format("{{\"time_ms\":{},\"node\":", clock_.wall_ms());
  append_quoted(line, node_);
  line += ",\"component\":";
  append_quoted(line, component);
  line += ",\"event\":";
  append_quoted(line, text);
  line += '}';
  return line;
}

}  // namespace keelson
