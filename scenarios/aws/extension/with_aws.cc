// Tested by tests/scenarios/aws/test_scenario_files.py.
#include "scenarios/aws/extension/with_aws.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/aws/extension/initialization.h"
#include "scenarios/aws/extension/local_ports.h"
#include "scenarios/aws/extension/resources.h"
#include "scenarios/aws/simulated_aws.h"
#include "scenarios/run/deployment/deployment.h"
#include "scenarios/run/deployment/extension.h"
#include "scenarios/stage/search.h"

namespace keelson::programs {

namespace {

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
        .layer = {.node = {},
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
      if (path.find(part) != std::string::npos) surroundings->loaded_mocks.insert(mock);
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
