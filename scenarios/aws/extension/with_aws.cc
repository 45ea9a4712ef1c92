// Tested by tests/scenarios/aws/test_scenario_files.py and tests/scenarios/aws/test_reaching_it.py.
#include "scenarios/aws/extension/with_aws.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "core/aws/account.h"
#include "core/http/http.h"
#include "core/http/json.h"
#include "scenarios/aws/simulated_aws.h"
#include "scenarios/base/report.h"
#include "scenarios/base/search.h"
#include "scenarios/programs/description/aws_settings.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/run/deployment/deployment.h"
#include "scenarios/programs/run/deployment/extension.h"
#include "sim/kernel/port_forwarding.h"
#include "sim/world.h"

namespace keelson::programs {

namespace {

// The node checks no signature, but takes the service and the region from its scope.
api::HttpRequest request_for(const AwsSettings& aws, std::string_view service, const char* method,
                             const std::string& target) {
  api::HttpRequest request;
  request.method = method;
  request.set_target(target);
  request.headers.add("Host", kAwsAddress);
  request.headers.add("Authorization",
                      fmt::format("AWS4-HMAC-SHA256 Credential=keelson/20260101/{}/{}/aws4_request",
                                  aws.region, service));
  return request;
}

api::HttpRequest form_for(const AwsSettings& aws, std::string_view service, std::string form) {
  api::HttpRequest request = request_for(aws, service, "POST", "/");
  request.headers.add("Content-Type", "application/x-www-form-urlencoded");
  request.body = std::move(form);
  return request;
}

api::HttpRequest create_table(const AwsSettings& aws, const AwsSettings::Table& table) {
  std::string schema;
  std::string types;
  for (const AwsSettings::Key* const key : {&table.partition_key, &table.sort_key}) {
    if (key->name.empty()) continue;
    const bool is_first = schema.empty();
    const std::string start =
        fmt::format(R"({}{{"AttributeName":{})", is_first ? "" : ",", api::json_quote(key->name));
    schema += fmt::format(R"({},"KeyType":"{}"}})", start, is_first ? "HASH" : "RANGE");
    types += fmt::format(R"({},"AttributeType":"{}"}})", start, key->type);
  }
  api::HttpRequest request = request_for(aws, "dynamodb", "POST", "/");
  request.headers.add("X-Amz-Target", "DynamoDB_20120810.CreateTable");
  request.body = fmt::format(R"({{"TableName":"{}","BillingMode":"PAY_PER_REQUEST",)"
                             R"("KeySchema":[{}],"AttributeDefinitions":[{}]}})",
                             table.name, schema, types);
  return request;
}

api::HttpRequest create_queue(const AwsSettings& aws, const std::string& name) {
  std::string form = "Action=CreateQueue&QueueName=" + name;
  if (name.ends_with(".fifo")) {
    form +=
        "&Attribute.1.Name=FifoQueue&Attribute.1.Value=true"
        "&Attribute.2.Name=ContentBasedDeduplication&Attribute.2.Value=true";
  }
  return form_for(aws, "sqs", std::move(form));
}

void add_topic(const AwsSettings& aws, const AwsSettings::Topic& topic,
               std::vector<api::HttpRequest>& requests) {
  std::string form = "Version=2010-03-31&Action=CreateTopic&Name=" + topic.name;
  if (topic.name.ends_with(".fifo")) {
    form +=
        "&Attributes.entry.1.key=FifoTopic&Attributes.entry.1.value=true"
        "&Attributes.entry.2.key=ContentBasedDeduplication&Attributes.entry.2.value=true";
  }
  requests.push_back(form_for(aws, "sns", std::move(form)));
  for (const std::string& queue : topic.queues) {
    requests.push_back(
        form_for(aws, "sns",
                 fmt::format("Version=2010-03-31&Action=Subscribe&Protocol=sqs&"
                             "TopicArn=arn:aws:sns:{0}:{1}:{2}&Endpoint=arn:aws:sqs:{0}:{1}:{3}",
                             aws.region, api::kOwnAccount, topic.name, queue)));
  }
}

// The requests that create the buckets, tables, queues and topics of a description.
std::vector<api::HttpRequest> requests_that_create(const AwsSettings& aws) {
  std::vector<api::HttpRequest> requests;
  for (const std::string& name : aws.buckets) {
    requests.push_back(request_for(aws, "s3", "PUT", "/" + name));
  }
  for (const AwsSettings::Table& table : aws.tables) requests.push_back(create_table(aws, table));
  for (const std::string& name : aws.queues) requests.push_back(create_queue(aws, name));
  for (const AwsSettings::Topic& topic : aws.topics) add_topic(aws, topic, requests);
  return requests;
}

// LocalPorts: decides which ports of one machine's localhost lead to the simulated AWS.
//
// A test may start a server of its own on such a port, and try to connect until it listens. So the
// baseline of a search is first refused there. Only if no program comes to listen is the port
// forwarded, and the baseline repeated. What the baseline has learnt holds for all runs.
class LocalPorts final : public packaged::PortForwarding {
 public:
  LocalPorts(const AwsSettings& aws, const Host& host);

  const std::set<std::uint16_t>& candidates() const { return candidates_; }

  // Ports are forwarded only during a run. The arguments last until end_run(). `learnt` is
  // Search::forwarded_ports(), or null without a search.
  void begin_run(const sim::World& world, bool is_baseline, std::map<std::uint16_t, bool>* learnt);
  void end_run() { world_ = nullptr; }
  // Forwards the ports that the baseline has been refused at for so long. True if there are any.
  bool forward_awaited_ports(Duration patience);

  std::optional<std::string> machine_for(std::uint16_t port) override;
  void on_listen(std::uint16_t port) override;

 private:
  std::set<std::uint16_t> candidates_;

  // These belong to the present run.
  const sim::World* world_ = nullptr;
  bool is_baseline_ = false;
  std::map<std::uint16_t, bool>* is_forwarded_ = nullptr;
  std::set<std::uint16_t> taken_;  // A program has listened on these.
  std::map<std::uint16_t, sim::TrueTime> first_refusals_;
};

// LocalStack's, those that it once had for each service, ElasticMQ's and GoAWS's.
constexpr std::uint16_t kPortsOfEmulators[] = {4566, 4569, 4570, 4572, 4575, 4576, 9324, 4100};
// Other servers, too, like the ports of moto, DynamoDB Local, MinIO and S3Mock.
constexpr std::uint16_t kPopularPorts[] = {5000, 8000, 9000, 9090};

bool is_checked_at(const Service& service, std::uint16_t port) {
  const auto names_port = [&](const std::string& word) {
    return word.contains(std::to_string(port));
  };
  return service.check && (service.check->port == port ||
                           std::ranges::any_of(service.check->command.arguments, names_port));
}

// AWS must not pass the health check of a server that does not listen yet.
LocalPorts::LocalPorts(const AwsSettings& aws, const Host& host) {
  if (aws.local_ports) {
    candidates_ = *aws.local_ports;
    return;
  }
  const auto is_server = [](const Service& each) { return each.check || each.is_server; };
  if (!host.program.container && std::ranges::none_of(host.services, is_server)) {
    candidates_ = aws.published_ports;
    candidates_.insert(aws.ports.begin(), aws.ports.end());
    candidates_.insert(std::begin(kPopularPorts), std::end(kPopularPorts));
  }
  for (const std::uint16_t port : kPortsOfEmulators) {
    const auto is_checked = [&](const Service& each) { return is_checked_at(each, port); };
    if (std::ranges::none_of(host.services, is_checked)) candidates_.insert(port);
  }
}

void LocalPorts::begin_run(const sim::World& world, bool is_baseline,
                           std::map<std::uint16_t, bool>* learnt) {
  is_forwarded_ = learnt;
  world_ = &world;
  is_baseline_ = is_baseline;
  taken_.clear();
  first_refusals_.clear();
}

bool LocalPorts::forward_awaited_ports(Duration patience) {
  bool has_learnt = false;
  for (const auto& [port, since] : first_refusals_) {
    if (since + patience <= world_->now())
      has_learnt |= is_forwarded_->try_emplace(port, true).second;
  }
  return has_learnt;
}

std::optional<std::string> LocalPorts::machine_for(std::uint16_t port) {
  if (world_ == nullptr || !candidates_.contains(port) || taken_.contains(port))
    return std::nullopt;
  if (is_forwarded_ == nullptr) return kAwsMachine;
  const auto known = is_forwarded_->find(port);
  if (known != is_forwarded_->end() ? known->second : !is_baseline_) return kAwsMachine;
  first_refusals_.try_emplace(port, world_->now());
  return std::nullopt;
}

void LocalPorts::on_listen(std::uint16_t port) {
  if (world_ == nullptr) return;
  taken_.insert(port);
  if (is_baseline_) is_forwarded_->try_emplace(port, false);
}

// Runs the initialization scripts of a replaced LocalStack, with the programs of this computer.

constexpr const char* kToolsFolder = "/opt/keelson-aws";
// Older versions of the CLI do not read the variable.
constexpr const char* kAwslocal =
    "#!/bin/sh\nexec aws --endpoint-url \"$AWS_ENDPOINT_URL\" \"$@\"\n";
// Only its warnings go to standard error.
constexpr const char* kRunScripts = R"sh(
PATH=$0:$PATH:/usr/local/bin:/usr/bin:/bin
for script; do
  case $script in *.py) python3 "$script" ;; *) "$script" ;; esac >$0/output 2>&1
  code=$?
  cat $0/output
  last=$(tail -n 1 $0/output)
  [ $code = 0 ] || last="exited with code $code${last:+: $last}"
  [ $code = 0 ] || echo "the initialization script $script $last" >&2
done
if ! command -v aws >/dev/null && grep -qE 'aws(local)? ' "$@"; then
  echo "the initialization scripts need the program aws in PATH" >&2
fi
)sh";

std::map<std::string, std::string> variables_of_scripts(const AwsSettings& aws) {
  std::map<std::string, std::string> variables = aws.initialization.environment;
  std::string region = aws.region;
  for (const char* const name : {"DEFAULT_REGION", "AWS_REGION", "AWS_DEFAULT_REGION"}) {
    if (variables.contains(name) && !variables[name].empty()) region = variables[name];
  }
  variables["AWS_REGION"] = variables["AWS_DEFAULT_REGION"] = region;
  // The user's own profiles and keys stay out of the run.
  variables.try_emplace("AWS_CONFIG_FILE", std::string(kToolsFolder) + "/config");
  variables.try_emplace("AWS_SHARED_CREDENTIALS_FILE", std::string(kToolsFolder) + "/credentials");
  return variables;
}

// Adds a machine that runs the scripts once, and lets all services wait for it.
void add_initialization(const AwsSettings& aws, System& system) {
  const std::vector<std::string>& scripts = aws.initialization.scripts;
  if (scripts.empty()) return;
  Host host{.name = kAwsInitMachine, .address = kAwsInitAddress, .has_faults = false};
  host.program.environment = variables_of_scripts(aws);
  host.program.files = aws.initialization.files;
  host.program.files[std::string(kToolsFolder) + "/awslocal"] = kAwslocal;
  for (const auto& [path, content] : host.program.files) host.program.modes[path] = 0755;
  std::vector<std::string> words = {"/bin/bash", "-c", kRunScripts, kToolsFolder};
  words.insert(words.end(), scripts.begin(), scripts.end());
  Service& runner = host.services.emplace_back();
  runner.program = command_on(host, words);
  runner.restart = Restart::never;
  runner.once = true;
  for (Host& other : system.machines) {
    for (Service& service : other.services) {
      service.after.push_back(
          {.machine = host.name, .condition = Dependency::Condition::completed});
    }
  }
  system.machines.push_back(std::move(host));
  system.start_within += std::chrono::minutes(5);  // Scripts sleep, and wait for tables.
}

// LocalStack goes on after a script has failed, so that is only a warning. `report` outlives the
// program, which is that of the added machine.
void warn_of_failed_scripts(scenarios::Report& report, packaged::Program& program) {
  program.on_output = [&report, also = program.on_output](int descriptor, BytesView bytes) {
    if (descriptor == 2) report.warn(std::string(bytes.substr(0, bytes.find('\n'))));
    if (also) also(descriptor, bytes);
  };
}

constexpr const char* kAuthorityFile = "/etc/keelson-aws-ca.pem";
constexpr const char* kSystemAuthoritiesFile = "/etc/ssl/certs/ca-certificates.crt";
// A server that a test starts has this long to listen on a port of an emulator.
constexpr Duration kOwnServerListensWithin = std::chrono::seconds(30);

// These libraries mock AWS by its host names. Each has a part of the paths of its files.
constexpr std::pair<const char*, std::string_view> kMocks[] = {{"moto", "/moto/core/"},
                                                               {"VCR.py", "/vcr/stubs/"},
                                                               {"nock", "/node_modules/nock/lib/"},
                                                               {"MSW", "/node_modules/msw/lib/"},
                                                               {"WebMock", "/lib/webmock/"}};

// The machines' kernels report to this. It lasts over all runs.
struct Surroundings {
  scenarios::CertificateAuthority authority;
  std::map<std::string, std::shared_ptr<LocalPorts>> local_ports;  // By machine.
  std::set<std::string> loaded_mocks;                              // In the present run.
};

// With an IP address in the URL, the SDKs put the bucket into the path and not into the host name.
std::map<std::string, std::string> variables_of(const AwsSettings& aws) {
  std::map<std::string, std::string> variables = {
      {"AWS_ENDPOINT_URL", fmt::format("http://{}:{}", kAwsAddress, scenarios::kAwsPort)},
      {"KEELSON_AWS_TRUE_URL", fmt::format("http://{}:{}", kAwsAddress, scenarios::kAwsTruePort)},
      {"AWS_ALLOW_HTTP", "true"},
      {"AWS_ACCESS_KEY_ID", "keelson"},
      {"AWS_SECRET_ACCESS_KEY", "keelson-secret"},
      {"AWS_REGION", aws.region},
      {"AWS_DEFAULT_REGION", aws.region},
      {"AWS_EC2_METADATA_DISABLED", "true"}};
  // AWS_CA_BUNDLE is left out: with it, the SDK for Go refuses a program's own HTTP client.
  for (const char* const name :
       {"SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"}) {
    variables[name] = kAuthorityFile;
  }
  return variables;
}

class AwsRun final : public Extension {
 public:
  AwsRun(Deployment& deployment, const AwsSettings& aws, Surroundings& surroundings)
      : deployment_(deployment),
        report_(deployment.context().report),
        search_(deployment.system().search.get()),
        surroundings_(surroundings),
        variables_(variables_of(aws)),
        service_(deployment.context(), options_of(aws), *deployment.system().count_names) {
    surroundings_.loaded_mocks.clear();
    const bool is_baseline = search_ != nullptr && search_->chances().is_baseline();
    for (const auto& [machine, ports] : surroundings_.local_ports) {
      ports->begin_run(deployment.context().world, is_baseline && machine != kAwsInitMachine,
                       search_ != nullptr ? &search_->forwarded_ports(machine) : nullptr);
    }
  }

  ~AwsRun() override {
    forward_awaited_ports(Duration::zero());
    for (const auto& [machine, ports] : surroundings_.local_ports) ports->end_run();
    if (!service_.was_called_as(fmt::format("{}:{}", kAwsAddress, scenarios::kAwsPort))) return;
    for (const std::string& mock : surroundings_.loaded_mocks) {
      report_.warn(fmt::format(
          "a program has loaded {}, but AWS_ENDPOINT_URL diverted requests past that mock to the "
          "simulated AWS; to keep them mocked, make the variable empty (--env AWS_ENDPOINT_URL=)",
          mock));
    }
  }

  void on_storm() override {
    is_in_storm_ = true;
    forward_awaited_ports(kOwnServerListensWithin);
  }
  void on_healed() override {
    is_in_storm_ = false;
    service_.settle();
  }

  // A program's own value wins, and an empty one removes the variable.
  void prepare(const sim::Machine& machine, packaged::Program& program) override {
    if (machine.name() == kAwsInitMachine) warn_of_failed_scripts(report_, program);
    for (const auto& [name, value] : variables_) {
      const auto given = program.environment.try_emplace(name, value).first;
      if (given->second.empty()) program.environment.erase(given);
    }
  }

 private:
  void forward_awaited_ports(Duration patience) {
    for (const auto& [machine, ports] : surroundings_.local_ports) {
      if (ports->forward_awaited_ports(patience)) search_->requests().needs_another_baseline = true;
    }
  }

  scenarios::SimulatedAwsOptions options_of(const AwsSettings& aws) {
    scenarios::SimulatedAwsOptions options{
        .machine = kAwsMachine,
        .faults = aws.faults,
        .is_calm = [this] { return !is_in_storm_ || deployment_.are_faults_held(); },
        .layer = {.nodes = {},
                  .longest_delay = aws.longest_delay,
                  .s3_domains = {aws_faults::kS3Domain, "localhost", "localhost.localstack.cloud"},
                  .usual_region = aws.region},
        .ports = aws.ports,
        .spares_resources = aws.spares_resources,
        .authority = &surroundings_.authority,
        .ip_address = kAwsAddress,
        .first_requests = requests_that_create(aws),
        .search = search_};
    options.ports.insert({80, 443});
    options.on_fault = [this] { deployment_.note_fault(kAwsMachine); };
    for (const auto& [machine, ports] : surroundings_.local_ports) {
      options.ports.insert(ports->candidates().begin(), ports->candidates().end());
    }
    return options;
  }

  Deployment& deployment_;
  scenarios::Report& report_;
  scenarios::Search* const search_;
  Surroundings& surroundings_;
  const std::map<std::string, std::string> variables_;
  bool is_in_storm_ = false;
  scenarios::SimulatedAws service_;
};

std::vector<std::string> host_names_of(const AwsSettings& aws, const System& system) {
  std::set<std::string> taken(aws.aliases.begin(), aws.aliases.end());
  for (const Host& host : system.machines) {
    taken.insert(host.name);
    taken.insert(host.aliases.begin(), host.aliases.end());
  }
  std::vector<std::string> names = aws.aliases;
  for (const char* const name : {"*.amazonaws.com", "*.localstack.cloud", "*.localhost",
                                 "localstack", "host.docker.internal"}) {
    if (!taken.contains(name)) names.emplace_back(name);
  }
  return names;
}

void introduce_aws(const AwsSettings& aws, const std::vector<std::string>& names,
                   const std::shared_ptr<Surroundings>& surroundings, Host& host) {
  packaged::Program& program = host.program;
  const std::string& certificate = surroundings->authority.certificate();
  program.hosts[kAwsAddress] = kAwsMachine;
  program.aliases[kAwsAddress] = names;
  program.files[kAuthorityFile] = certificate;
  program.modes[kAuthorityFile] = 0444;
  // libcurl reads no variable. An image's file is kept, as it may have the project's authority.
  if (!program.container) program.files.try_emplace(kSystemAuthoritiesFile, certificate);
  program.port_forwarding = surroundings->local_ports[host.name] =
      std::make_shared<LocalPorts>(aws, host);
  program.on_open = [surroundings](const std::string& path) {
    for (const auto& [mock, part] : kMocks) {
      if (path.contains(part)) surroundings->loaded_mocks.insert(mock);
    }
  };
}

}  // namespace

System with_aws(System system) {
  if (!system.aws) return system;
  const AwsSettings aws = *system.aws;
  const auto surroundings = std::make_shared<Surroundings>();
  const std::vector<std::string> names = host_names_of(aws, system);
  add_initialization(aws, system);
  for (Host& host : system.machines) introduce_aws(aws, names, surroundings, host);
  for (Client& client : system.clients) introduce_aws(aws, names, surroundings, client.host);
  system.aws->is_served = true;
  // It comes first, so that late writes are done before another extension checks the state.
  system.extensions.emplace(system.extensions.begin(), [surroundings](Deployment& deployment) {
    return std::make_unique<AwsRun>(deployment, *deployment.system().aws, *surroundings);
  });
  return system;
}

}  // namespace keelson::programs
