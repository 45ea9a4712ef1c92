// Tested by tests/core/s3/form_post_test.cc.
#include "core/s3/wire/form.h"

#include <algorithm>
#include <utility>

#include "core/base/text.h"

namespace keelson::api::s3 {

namespace {

constexpr std::size_t kFieldsBytesMax = 20 << 10;  // As AWS limits them.

Refusal bad_form(std::string message) {
  return {error::bad_request, std::move(message)};
}

// The parameter of a header: of `form-data; name="key"` that of `name` is `key`.
std::optional<std::string> parameter_of(std::string_view header, std::string_view name) {
  while (!header.empty()) {
    std::size_t end = 0;
    for (bool is_quoted = false; end < header.size() && (is_quoted || header[end] != ';'); ++end) {
      if (header[end] == '"') is_quoted = !is_quoted;
    }
    const std::string_view item = trim(header.substr(0, end));
    header.remove_prefix(std::min(end + 1, header.size()));
    const std::size_t equals = item.find('=');
    if (equals == std::string_view::npos || !equal_without_case(item.substr(0, equals), name)) {
      continue;
    }
    std::string_view value = item.substr(equals + 1);
    const bool is_quoted = value.size() >= 2 && value.front() == '"' && value.back() == '"';
    return std::string(is_quoted ? value.substr(1, value.size() - 2) : value);
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> form_boundary(std::string_view content_type) {
  const std::string_view type = trim(content_type.substr(0, content_type.find(';')));
  if (!equal_without_case(type, "multipart/form-data")) return std::nullopt;
  return parameter_of(content_type, "boundary");
}

Form::Form(BodySource& source, std::string_view boundary)
    : source_(source),
      delimiter_("\r\n--" + std::string(boundary)),
      // The first delimiter may be the very first thing: then the line before it is missing.
      buffer_("\r\n") {}

const std::string* Form::find(std::string_view name) const {
  for (const auto& [known, value] : fields_) {
    if (known == name) return &value;
  }
  return nullptr;
}

// False at the end of the body.
Result<bool> Form::fill(Deadline deadline) {
  TRY(const Bytes piece, source_.next(deadline));
  buffer_ += piece;
  return !piece.empty();
}

Outcome<std::string> Form::read_until(std::string_view end, Deadline deadline) {
  while (true) {
    const std::size_t at = buffer_.find(end);
    if (at != Bytes::npos) {
      std::string text = buffer_.substr(0, at);
      buffer_.erase(0, at + end.size());
      fields_bytes_ += text.size();
      if (fields_bytes_ > kFieldsBytesMax) return bad_form("The form's fields are too long.");
      return text;
    }
    if (fields_bytes_ + buffer_.size() > kFieldsBytesMax + delimiter_.size()) {
      return bad_form("The form's fields are too long.");
    }
    const auto has_more = fill(deadline);
    if (!has_more) return Refusal{error::incomplete_body, has_more.error().message};
    if (!*has_more) return bad_form("The form ends before its file.");
  }
}

Outcome<Form::Head> Form::parse_head(std::string_view text) {
  Head head;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find("\r\n"), text.size());
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 2, text.size()));
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos) continue;
    const std::string_view value = trim(line.substr(colon + 1));
    if (!equal_without_case(line.substr(0, colon), "Content-Disposition")) continue;
    head.name = to_lower(parameter_of(value, "name").value_or(""));
    head.file_name = parameter_of(value, "filename");
  }
  if (head.name.empty()) return bad_form("A field of the form has no name.");
  return head;
}

Outcome<void> Form::read_fields(Deadline deadline) {
  TRY(read_until(delimiter_, deadline));
  while (true) {
    TRY(const std::string rest_of_line, read_until("\r\n", deadline));
    if (!trim(rest_of_line).empty()) return bad_form("The form ends before its file.");
    TRY(const std::string text, read_until("\r\n\r\n", deadline));
    TRY(Head head, parse_head(text));
    if (head.name == "file") return put_in_file_name(head.file_name.value_or(""));
    TRY(std::string value, read_until(delimiter_, deadline));
    std::erase_if(fields_, [&](const auto& field) { return field.name == head.name; });
    fields_.push_back({std::move(head.name), std::move(value)});
  }
}

// Some browsers send the whole path of the file. Only the part after the last separator is used.
Outcome<void> Form::put_in_file_name(std::string_view path) {
  constexpr std::string_view kVariable = "${filename}";
  const std::size_t separator = path.find_last_of("/\\");
  const std::string_view name =
      separator == std::string_view::npos ? path : path.substr(separator + 1);
  std::size_t bytes = 0;
  for (auto& field : fields_) {
    std::string& value = field.value;
    for (std::size_t at = 0; (at = value.find(kVariable, at)) != std::string::npos;) {
      value.replace(at, kVariable.size(), name);
      at += name.size();
      if (bytes + value.size() > kFieldsBytesMax) {
        return bad_form("The form's fields are too long.");
      }
    }
    bytes += value.size();
  }
  return {};
}

Result<Bytes> Form::next(Deadline deadline) {
  while (!has_ended_) {
    const std::size_t at = buffer_.find(delimiter_);
    if (at != Bytes::npos) {
      has_ended_ = true;
      Bytes last = buffer_.substr(0, at);
      buffer_.clear();
      if (!last.empty()) return last;
      break;
    }
    // What may be the beginning of the delimiter waits for what comes next.
    if (buffer_.size() > delimiter_.size()) {
      Bytes piece = buffer_.substr(0, buffer_.size() - delimiter_.size());
      buffer_.erase(0, piece.size());
      return piece;
    }
    TRY(const bool has_more, fill(deadline));
    if (!has_more) return Error{ErrorCode::connection_lost, "the form ends within its file"};
  }
  return Bytes();
}

}  // namespace keelson::api::s3
