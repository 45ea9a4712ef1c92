// What the XML bodies of S3 have in common.
#pragma once

#include <initializer_list>
#include <string_view>

#include "core/http/xml.h"
#include "core/s3/store/call.h"

namespace keelson::api::s3 {

inline constexpr std::string_view kS3Namespace = "http://s3.amazonaws.com/doc/2006-03-01/";

// There is one account, and it owns everything.
inline constexpr std::string_view kOwner = "keelson";

// <Owner><ID>…</ID><DisplayName>…</DisplayName></Owner>, or of another name.
void add_owner(XmlWriter& xml, std::string_view element = "Owner");

// 200 with the document. REQUIRES: as XmlWriter::finish().
HttpResponse xml_answer(XmlWriter& xml);

// Parses a document whose root must have this name. Errors: MalformedXML.
Outcome<XmlElement> parse_document(BytesView text, std::string_view root);
// The same, for the body of the request.
Outcome<XmlElement> parse_body(const Call& call, std::string_view root);

// Refuses a child that has content and is not among `known`. For documents that protect or delete
// data, where an ignored element would change the meaning. Errors: NotImplemented.
Outcome<void> check_children(const XmlElement& element,
                             std::initializer_list<std::string_view> known);

}  // namespace keelson::api::s3
