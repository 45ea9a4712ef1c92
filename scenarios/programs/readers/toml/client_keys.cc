// Tested by tests/scenarios/programs/programs_test.py.
#include "scenarios/programs/readers/toml/client_keys.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>

#include "core/base/text.h"
#include "core/runtime/address.h"
#include "scenarios/base/checker/check_options.h"
#include "scenarios/programs/description/sizes.h"
#include "scenarios/programs/protocols/protocols.h"
#include "scenarios/programs/readers/toml/host_keys.h"

namespace keelson::programs {

namespace {

bool is_among(const Texts& words, std::string_view word) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

// Takes "http://n1:80/index.html" apart.
void read_url(const Keys& keys, Request& request) {
  const std::string url = keys.text("get");
  constexpr std::string_view kScheme = "http://";
  if (!url.starts_with(kScheme)) return keys.refuse("get", "must be like http://n1:80/index.html");
  const std::size_t slash = std::min(url.find('/', kScheme.size()), url.size());
  request.to = url.substr(kScheme.size(), slash - kScheme.size());
  request.get = slash < url.size() ? url.substr(slash) : "/";
  if (!request.to.contains(':')) request.to += ":80";
}

// "n1:6379" for an address of a machine, by its name or its number. What is wrong is refused.
std::string read_server(const Keys& keys, std::string_view key, const std::string& address,
                        const std::vector<Host>& machines) {
  const auto parts = split_address(address);
  if (!parts) {
    keys.refuse(key, "must name a machine and a port, such as n1:6379");
    return address;
  }
  Texts names;
  for (const Host& machine : machines) {
    names.push_back(machine.name);
    const bool is_alias = is_among(machine.aliases, parts->host);
    if (parts->host != machine.name && parts->host != machine.address && !is_alias) continue;
    return fmt::format("{}:{}", machine.name, parts->port);
  }
  keys.refuse(key, fmt::format("names '{}', which is no machine; there are {}", parts->host,
                               fmt::join(names, ", ")));
  return address;
}

Request read_request(const Keys& keys, const std::vector<Host>& machines) {
  Request request{.to = keys.text("to"),
                  .send = keys.text("send"),
                  .until = keys.text("until", "\n"),
                  .expect = keys.text("expect"),
                  .must_grow = keys.flag("must_grow", false),
                  .only_one = keys.text("only_one")};
  const bool can_be_strict = !request.expect.empty() && request.only_one.empty();
  // HTTP says "not ready" with a status. Other protocols say it with a reply like any other.
  request.is_strict = keys.flag("strict", can_be_strict && keys.has("get"));
  if (request.is_strict && !can_be_strict) {
    keys.refuse("strict", "needs 'expect', and does not go with 'only_one'");
  }
  const std::string_view key = keys.has("get") ? "get" : "to";
  if (key == "get") read_url(keys, request);
  request.to = read_server(keys, key, request.to, machines);
  return request;
}

void read_path(const Keys& keys, StoreRequests& store) {
  const bool is_s3 = store.protocol == "s3";
  store.path = keys.text("path", is_s3 ? "bucket" : "/");
  if (is_s3 && !is_name(store.path)) keys.refuse("path", "must be the name of a bucket");
  if (!is_s3 && !store.path.starts_with('/')) keys.refuse("path", "must begin with /");
}

// "REPEATABLE READ" is "repeatable-read".
std::string level_name(std::string text) {
  for (char& c : text) c = c == ' ' || c == '_' ? '-' : to_lower_letter(c);
  return text;
}

void read_sql_keys(const Keys& keys, StoreRequests& store) {
  const bool is_postgres = store.protocol == "postgres";
  store.user = keys.text("user", is_postgres ? "postgres" : "root");
  store.database = keys.text("database", is_postgres ? "postgres" : "keelson");
  if (store.model != "list-append") return;
  const Texts sql_levels = {"read-uncommitted", "read-committed", "repeatable-read",
                            "serializable"};
  store.isolation = level_name(keys.text("isolation", "serializable"));
  if (!is_among(sql_levels, store.isolation)) {
    keys.refuse_word("isolation", store.isolation, sql_levels);
  }
  // These databases implement REPEATABLE READ with snapshots, which allow write skew.
  const bool has_snapshots = store.isolation == "repeatable-read";
  store.checked_isolation = level_name(
      keys.text("expect_isolation", has_snapshots ? "snapshot-isolation" : store.isolation));
  if (keys.has("expect_isolation") &&
      !is_among(checker::isolation_names(), store.checked_isolation)) {
    keys.refuse_word("expect_isolation", store.checked_isolation, checker::isolation_names());
  }
}

void read_redis_keys(const Keys& keys, const std::vector<Host>& machines, StoreRequests& store) {
  store.sentinel = keys.text("sentinel");
  store.replicas = static_cast<std::size_t>(
      keys.number("replicas", 0, static_cast<std::int64_t>(machines.size()), 0));
  for (const Host& machine : machines) {
    store.machine_names[machine.address] = machine.name;
    for (const std::string& alias : machine.aliases) store.machine_names[alias] = machine.name;
  }
}

void read_largest_value(const Keys& keys, StoreRequests& store) {
  if (!keys.has("largest_value")) return;
  constexpr std::size_t kLeast = 8;  // The number of a write must fit.
  constexpr std::size_t kMost = std::size_t{1} << 20;
  store.largest_value = parse_size(keys.text("largest_value"));
  if (store.largest_value < kLeast || store.largest_value > kMost) {
    keys.refuse("largest_value", R"(must be a size from "8" to "1MiB", such as "255" or "4KiB")");
  }
}

void refuse_misplaced_keys(const Keys& keys, const StoreRequests& store) {
  const auto only_for = [&](const Texts& names, bool applies, std::string_view what) {
    for (const std::string& name : names) {
      if (keys.has(name) && !applies) keys.refuse(name, fmt::format("is only for {}", what));
    }
  };
  only_for({"sentinel", "replicas"}, store.protocol == "redis", "the protocol redis");
  const bool has_plain_keys = store.model == "kv" || store.model == "register";
  only_for({"reads"}, has_plain_keys, "the models kv and register");
  only_for({"largest_value"}, has_plain_keys || store.model == "queue",
           "the models kv, register and queue");
  only_for({"api"}, store.protocol == "etcd" && has_plain_keys,
           "the protocol etcd with the model kv or register");
  only_for({"isolation", "expect_isolation"}, store.model == "list-append",
           "the model list-append");
  only_for({"database"}, is_among({"mariadb", "mysql", "postgres"}, store.protocol),
           "the protocols of SQL");
}

StoreRequests read_store(const Keys& keys, const std::vector<Host>& machines) {
  StoreRequests store;
  store.protocol = keys.word("protocol");
  store.model = to_lower(keys.text("model", "kv"));
  for (const std::string& address : keys.text_or_texts("to")) {
    store.servers.push_back(read_server(keys, "to", address, machines));
  }
  if (store.servers.empty()) keys.refuse("to", "must name a machine and a port, such as n1:6379");
  const std::size_t sessions = std::max<std::size_t>(3, 2 * store.servers.size());
  store.has_default_sessions = !keys.has("sessions");
  store.sessions =
      static_cast<std::size_t>(keys.number("sessions", static_cast<std::int64_t>(sessions)));
  store.uses_grpc = keys.word("api") == "grpc";
  if (keys.has("reads")) store.read_percent = static_cast<std::uint32_t>(keys.number("reads", 0));
  read_largest_value(keys, store);
  read_path(keys, store);
  read_sql_keys(keys, store);
  read_redis_keys(keys, machines, store);
  refuse_misplaced_keys(keys, store);
  if (keys.has("access_key") || keys.has("secret_key")) {
    store.keys = {.access_key = keys.needed_text("access_key"),
                  .secret_key = keys.needed_text("secret_key"),
                  .region = keys.text("region", "us-east-1")};
  }
  const Protocol* const protocol = find_protocol(store.protocol);
  if (protocol != nullptr && !is_among(protocol->models, store.model)) {
    keys.refuse_word("model", store.model, protocol->models);
  }
  return store;
}

// Refuses keys that mean nothing to a client of this sort.
void refuse_others(const Keys& keys, const Texts& meant_for_others, std::string_view sort) {
  for (const std::string& key : meant_for_others) {
    if (keys.has(key)) keys.refuse(key, fmt::format("means nothing to a client with '{}'", sort));
  }
}

}  // namespace

Client read_client(const Keys& keys, std::size_t position, const std::vector<Host>& machines,
                   const std::filesystem::path& beside) {
  Client client{.host = read_host(keys, position, beside)};
  client.every = keys.time("every", client.every);
  client.exit_code = static_cast<int>(keys.number("exit_code", 0));
  const int ways = keys.has("program") + keys.has("to") + keys.has("get");
  if (ways != 1) {
    keys.refuse("name", "is of a client that needs one of 'program', 'to' and 'get'");
  } else if (keys.has("protocol")) {
    refuse_others(keys, key_table("request").names(), "protocol");
    client.store = read_store(keys, machines);
  } else if (!keys.has("program")) {
    refuse_others(keys, key_table("store").names(), keys.has("to") ? "to" : "get");
    client.request = read_request(keys, machines);
  }
  return client;
}

}  // namespace keelson::programs
