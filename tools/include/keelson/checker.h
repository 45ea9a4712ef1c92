// Checks what the clients of any system saw, against a model such as a register, a queue or an
// isolation level. Link keelson::checker. docs/testing/checker.md has the formats and the models.
//
//   keelson::checker::HistoryChecker checker({.model = "register"});
//   for (const std::string& line : history) *checker.add_line(line);
//   const keelson::checker::Conclusion conclusion = checker.check();
//
// * It needs no simulator, so the history may be that of a real system.
// * The options must pass validate().
// * Add the lines in the order in which they happened, and then call check() once.
// * The conclusion is valid, invalid or unknown. describe() explains it.
#pragma once

#include "scenarios/base/checker/check_options.h"    // CheckOptions, Conclusion
#include "scenarios/base/checker/history_checker.h"  // HistoryChecker
