// System: what a file like redis.toml describes: machines with packaged programs, clients, faults
// and promises. The README beside this explains the file.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/clients/s3_client.h"
#include "scenarios/faults/fault_plan.h"
#include "sim/kernel/program.h"

namespace keelson::programs {

// A machine and its program.
struct Host {
  std::string name;
  std::string address;             // IPv4, by which programs know the machine.
  packaged::Program program = {};  // `hosts` and `on_output` are set when it starts.
  // A command and its arguments that has made the machine's disk before the run, in good weather.
  std::vector<std::string> prepare = {};
};

// How long a client waits for a reply.
inline constexpr Duration kPatience = std::chrono::seconds(2);

// What a client without a command asks, again and again.
struct Request {
  std::string to;            // "n1:6379", by the machine's name. Empty: the client does not ask it.
  std::string get = {};      // HTTP: the target, such as "/index.html". Empty: plain TCP.
  std::string send = {};     // TCP: empty if it is enough to connect.
  std::string until = "\n";  // TCP: how the reply ends.
  std::string expect = {};   // The reply contains it.
  bool must_grow = false;    // The first number in a reply is larger than in the one before.
  // Of the clients with the same text here, one at a time is answered as expected: there is one
  // leader. Empty: each client is.
  std::string only_one = {};
};

// A client that draws its requests, as a protocol has them (store.h), and remembers the replies:
// together they must follow a model.
struct StoreRequests {
  std::string protocol;  // "redis". Empty: the client does not do this.
  std::string model;     // "register", "kv" or "queue", as keelson-check knows them.
  std::vector<std::string> servers = {};       // "n1:6379"; sessions take turns in using them.
  std::size_t sessions = 0;                    // How many ask at once.
  std::string path;                            // http: before each key. s3: the bucket.
  std::string user;                            // postgres: who logs in.
  std::optional<scenarios::S3Keys> keys = {};  // s3: without them requests are not signed.
};

// It asks in one of three ways: by its command (the program of `host`), `request` or `store`.
struct Client {
  Host host;
  Request request = {};
  StoreRequests store = {};
  int exit_code = 0;  // The one that the command must end with after the storm.
  Duration every = std::chrono::milliseconds(100);  // The pause between two requests.
};

struct System {
  std::string about;
  std::vector<Host> machines;
  std::vector<Client> clients;
  Duration storm = std::chrono::seconds(10);
  scenarios::FaultProfile faults;
  bool preempts = true;    // Threads may lose the processor between two instructions.
  bool lose_names = true;  // A loss of power may take names of files that were not synced.
  bool may_crash = false;  // A process may end by a fault or by abort().
  std::vector<std::string> never_printed;
  std::vector<std::string> log_files;                 // Paths of files that count as printed, too.
  Duration answer_within = std::chrono::seconds(10);  // After the storm, for each client.
};

}  // namespace keelson::programs
