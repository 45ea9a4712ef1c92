// Checks of a lifecycle configuration that a client sends. Stored configurations are not checked
// again, because earlier releases accepted more.
#pragma once

#include "core/http/xml.h"
#include "core/s3/buckets/lifecycle.h"

namespace keelson::api::s3 {

// Refuses what S3 refuses, and unknown elements that might narrow a rule. `rules` are those of
// `configuration`. Errors: MalformedXML, InvalidArgument, InvalidRequest, NotImplemented.
Outcome<void> check_new_lifecycle(const XmlElement& configuration, const LifecycleRules& rules);

}  // namespace keelson::api::s3
