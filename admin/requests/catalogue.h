// What buckets, tables and queues have in common in this API: paths that begin with a name, and the
// list of all names, in pages and by prefix:
//
//   GET ""   {MEMBER:[...], next_token?}; ?prefix, ?limit (100, at most 1000), ?next_token
#pragma once

#include <boost/json/fwd.hpp>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "admin/requests/answers.h"
#include "core/kv/store.h"

namespace keelson::admin {

// "/photos/objects/Y2F0" is "Y2F0" among the objects of "photos".
struct NamedPath {
  std::string name = {};  // Empty: the path is that of the list.
  std::string part = {};  // Empty: the path ends with the name.
  std::optional<std::string> id = {};

  // `parts` are all that a name can be followed by; "objects/" stands for "objects/ID". Errors: the
  // answer to a path that is none of these, or has an empty name.
  static OrRefusal<NamedPath> of(std::string_view path,
                                 std::initializer_list<std::string_view> parts);
};

// Records of the store whose keys end in the names.
struct Catalogue {
  const char* member;   // How the answer calls the list.
  Bytes key_beginning;  // What all the keys have before the name.
  // Adds to the list what it says of one; what is not to be seen adds nothing.
  std::function<void(boost::json::array& list, const std::string& name,
                     const kv::VersionedValue& record)>
      add;
  std::size_t value_octets = SIZE_MAX;  // Records are cut to so many.
};

// The answer to a request for the list.
api::HttpResponse list_names(const api::HttpRequest& request, kv::Store& store,
                             const Catalogue& catalogue, Deadline deadline);

}  // namespace keelson::admin
