// Brings the agents of sim/kernel/agents into their runtimes, and talks to them. That folder's
// README has the protocol.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/kernel/core/thread.h"
#include "sim/kernel/places.h"

namespace keelson::packaged {

// Java and Node load an agent by an option.
bool takes_agent_option(const std::string& executable);
void add_agent_option(Thread& thread, const std::string& executable,
                      std::vector<std::string>& arguments);

// CPython holds its lock when it starts a thread, so it can run a script there. That needs no
// variable and no option, and costs nothing in a program with one thread.
bool may_be_python(const std::string& path);
Offsets python_thread_starts(CodeFile& file);
// REQUIRES: the thread is at one of those offsets.
void run_python_agent(Thread& thread, std::function<void()> then);
// Prints the stacks of all threads. REQUIRES: the thread is at a system call, which is dropped.
void run_python_stack_dump(Thread& thread, const std::function<void()>& then);

// Returns nothing unless the thread's call is an agent's question.
std::optional<AgentPlace> question_of_agent(const Thread& thread);
void answer_agent(Thread& thread, std::optional<Duration> wait, AgentOrder order);

}  // namespace keelson::packaged
