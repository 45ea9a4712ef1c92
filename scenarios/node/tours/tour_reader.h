// Reads tours from their text.
#pragma once

#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "scenarios/node/tours/tour.h"

namespace keelson::scenarios::tours {

struct TourFile {
  std::string_view name;
  std::string_view text;
};

// Errors: invalid_argument, with the file and the line.
Result<std::vector<Tour>> read_tours(const TourFile& file);

// Returns the files of the folder "scripts", which the build embeds.
std::vector<TourFile> tour_files();
const std::vector<Tour>& built_in_tours();

}  // namespace keelson::scenarios::tours
