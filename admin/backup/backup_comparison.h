// The rule by which one backup may take the place of another: only with proof that it continues the
// other one. In every other case both are kept.
#pragma once

#include <string>

#include "admin/backup/backup_format.h"

namespace keelson::admin::backup {

// Returns an empty text if `next` has all that `present` has, or what clients have made of it.
// Otherwise it says which proof is missing, as in "a recovery of g1 may have lost data since".
std::string why_not_continued(const Summary& next, const Summary& present);

// Returns the groups whose keys `next` lacks, and `present` does not.
std::vector<GroupId> newly_missing(const Header& next, const Header& present);

}  // namespace keelson::admin::backup
