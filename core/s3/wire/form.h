// A form that a browser sends with a file in it (multipart/form-data, RFC 7578), as S3 has it:
// small fields first, then the file, which streams. What comes behind the file is not read.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/http/http.h"
#include "core/s3/store/records.h"
#include "core/s3/wire/refusal.h"

namespace keelson::api::s3 {

// What separates the fields; nothing if the header announces no form.
std::optional<std::string> form_boundary(std::string_view content_type);

class Form : public BodySource {
 public:
  // `source` outlives this object.
  Form(BodySource& source, std::string_view boundary);

  // Reads up to the beginning of the file. Suspends. Errors: BadRequest (no form, or one without a
  // file; fields that are too long).
  Outcome<void> read_fields(Deadline deadline);

  // Those before the file, their names in lower case; one that came twice counts as it came last.
  // ${filename} has been replaced by the name of the file.
  const Fields& fields() const { return fields_; }
  const std::string* find(std::string_view name) const;

  // The file, piece by piece. REQUIRES: read_fields().
  Result<Bytes> next(Deadline deadline) override;

 private:
  // What the head of a field says in its Content-Disposition.
  struct Head {
    std::string name;
    std::optional<std::string> file_name;
  };

  Result<bool> fill(Deadline deadline);
  Outcome<std::string> read_until(std::string_view end, Deadline deadline);
  static Outcome<Head> parse_head(std::string_view text);
  Outcome<void> put_in_file_name(std::string_view path);

  BodySource& source_;
  const std::string delimiter_;  // CR LF "--" boundary.
  Bytes buffer_;                 // Read and not used yet.
  std::size_t fields_bytes_ = 0;
  Fields fields_;
  bool has_ended_ = false;
};

}  // namespace keelson::api::s3
