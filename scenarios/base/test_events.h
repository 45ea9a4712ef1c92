// What a storm over a cluster tells reports about its parts, and about a test's own clients.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace keelson::scenarios {

// Each part of the storm is drawn from a stream whose name begins like this.
inline constexpr std::string_view kPartStreams = "storm/part/";

// --- events of the trace ---

struct PartsEvent {
  std::string list;
};

// A client of the test begins a call, or gets its answer.
struct OwnCallEvent {
  std::string_view client;
  std::string_view call;
  std::string_view answer = {};  // It is empty at the beginning.
  bool is_poll = false;          // It has changed nothing, as a read or a refused write.
  std::uint64_t number = 0;      // Both events of a call have it.
};

struct FaultsBeginEvent {};

// A client of a workload begins an operation.
struct OwnOperationEvent {
  std::string_view client;
  std::string_view workload;
  std::size_t number_of_client = 0;  // It counts from 1 within the workload.
  std::string_view operation;
};

// The test has written this piece to RC_LOG.
struct OwnLogEvent {
  std::string_view machine;  // It is empty for the test's body.
  std::string_view text;
};

// The last such fault of the client ends before its time, just after a call of `waker`.
struct WakingEvent {
  static constexpr std::chrono::milliseconds kHeadStart{50};  // The waker waits this long.

  std::string_view client;
  std::string_view fault;
  std::string_view waker;
  std::string_view aim;  // It names that call, as FaultEvent::aim does.
};

// The network has held the request of this call, which now reaches its node.
struct LateRequestEvent {
  std::string_view client;
  std::string_view call;
  std::string_view node;
};

inline std::string sentence_of(const PartsEvent& parts) {
  return "parts: " + parts.list;
}

inline std::string sentence_of(const OwnCallEvent& event) {
  std::string text = std::string(event.client).append(": ").append(event.call);
  if (!event.answer.empty()) text.append(" -> ").append(event.answer);
  return text;
}

inline std::string sentence_of(const FaultsBeginEvent& /*event*/) {
  return "the test's clients begin";
}

inline std::string sentence_of(const OwnOperationEvent& event) {
  return std::string(event.client).append(" begins the operation ").append(event.operation);
}

inline std::string sentence_of(const OwnLogEvent& event) {
  return std::string("RC_LOG: ")
      .append(event.text.substr(0, event.text.find_last_not_of('\n') + 1));
}

inline std::string sentence_of(const WakingEvent& event) {
  std::string text = std::string("nemesis: the ").append(event.fault).append(" of ");
  return text.append(event.client)
      .append(" ends, and ")
      .append(event.waker)
      .append(" waits a moment");
}

inline std::string sentence_of(const LateRequestEvent& event) {
  std::string text = std::string(event.node).append(" gets the late request of ");
  return text.append(event.client).append(": ").append(event.call);
}

// --- the names of counts, which add up over seeds and shards ---
//
//   name = ( "part" | "wanted fault" | "scripted fault" | "expected refusal" | "active" | "mark" )
//          "|" name
//        | "call|" workload "|" ending "|" refusal "|" operation

inline constexpr std::string_view kCountOfPart = "part|";
inline constexpr std::string_view kCountOfWantedFault = "wanted fault|";
inline constexpr std::string_view kCountOfScriptedFault = "scripted fault|";
inline constexpr std::string_view kCountOfExpectedRefusal = "expected refusal|";
inline constexpr std::string_view kCountOfCalls = "call|";
// It counts the runs in which a workload did anything to the cluster.
inline constexpr std::string_view kCountOfActiveRuns = "active|";
// A test's own mark has this name only within its run. The outcome lists it among those reached.
inline constexpr std::string_view kCountOfMark = "mark|";
// scenarios/node/oracles/probe_claim.h says which probes this counts.
inline constexpr const char* kCountOfStaleProbes = "probes that reached a stale leader";

// The scripts before and after the faults, and those with verbs, count as these workloads.
inline constexpr const char* kFirstScripts = "before_faults";
inline constexpr const char* kFinalScripts = "after_faults";
inline constexpr const char* kScriptsWithVerbs = "script";

// These are the endings of a call.
inline constexpr std::string_view kCallDone = "done";
inline constexpr std::string_view kCallRefused = "refused";
inline constexpr std::string_view kCallFailed = "failed";
inline constexpr std::string_view kCallUnknown = "unknown";

}  // namespace keelson::scenarios
