// This is the message for a word that names no fault. fault_script.cc defines it.
#pragma once

#include <string>

namespace keelson::programs {

// Returns a sentence that also says what may be meant.
std::string say_is_no_fault(const std::string& word);

}  // namespace keelson::programs
