// Tested by tests/admin/audit_test.cc.
#include "admin/audit/audit_trail.h"

#include <fmt/format.h>

#include <algorithm>

#include "admin/audit/audit_target.h"
#include "admin/login/session_token.h"

namespace keelson::admin {

namespace {

// A line break in a name would make two records of one.
void make_one_line(std::string& text) {
  std::replace_if(
      text.begin(), text.end(),
      [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; }, '?');
}

// A path may come with octets that are no text, and the record goes on as JSON.
std::string ascii_path(std::string_view path) {
  std::string text;
  for (const char octet : path) {
    const bool is_ascii = static_cast<unsigned char>(octet) < 0x80;
    text += is_ascii ? std::string(1, octet) : api::percent_encode({&octet, 1});
  }
  return text;
}

}  // namespace

void AuditTrail::add(AuditRecord record) {
  record.at_ms = clock_.wall_ms();
  record.path = ascii_path(record.path);
  for (std::string* const text : {&record.who, &record.method, &record.path, &record.from}) {
    make_one_line(*text);
  }
  std::string line = fmt::format(
      "audit: operator by {}, {} {}, status {}, {} ms", record.who, record.method, record.path,
      record.status, std::chrono::duration_cast<std::chrono::milliseconds>(record.took).count());
  if (!record.from.empty()) line += fmt::format(", from {}", record.from);
  if (!record.forwarded_from.empty()) {
    line += fmt::format(", forwarded_from {}", record.forwarded_from);
  }
  log_.event("admin", line + ", role " + record.role);
  if (records_.size() == kKept) records_.pop_front();
  records_.push_back(std::move(record));
}

void AuditTrail::add(const api::HttpRequest& request, const Caller& caller, int status,
                     Instant begun) {
  add({.who = caller.name,
       .role = std::string(name_of(caller.role)),
       .method = request.method,
       .path = request.raw_path,
       .status = status,
       .from = request.peer,
       .took = clock_.now() - begun,
       .forwarded_from = caller.forwarded_from,
       .request_id = caller.request_id,
       .target = audit_target(request)});
}

}  // namespace keelson::admin
