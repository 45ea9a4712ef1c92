// Tested by tests/scenarios/aws/test_scenario_files.py.
#include "scenarios/aws/extension/with_aws.h"

#include <fmt/format.h>

#include <utility>

#include "scenarios/aws/extension/resources.h"
#include "scenarios/aws/simulated_aws.h"
#include "scenarios/run/deployment/deployment.h"
#include "scenarios/run/deployment/extension.h"

namespace keelson::programs {

namespace {

constexpr std::uint16_t kEndpointPort = 4566;
constexpr std::uint16_t kTruePort = 4665;
constexpr const char* kAuthorityFile = "/etc/keelson-aws-ca.pem";
constexpr const char* kSystemAuthoritiesFile = "/etc/ssl/certs/ca-certificates.crt";

// With an IP address in the URL, the SDKs put the bucket into the path and not into the host name.
std::map<std::string, std::string> variables_of(const AwsSettings& aws) {
  std::map<std::string, std::string> variables = {
      {"AWS_ENDPOINT_URL", fmt::format("http://{}:{}", kAwsAddress, kEndpointPort)},
      {"KEELSON_AWS_TRUE_URL", fmt::format("http://{}:{}", kAwsAddress, kTruePort)},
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
  AwsRun(Deployment& deployment, const AwsSettings& aws,
         const scenarios::CertificateAuthority& authority)
      : deployment_(deployment),
        variables_(variables_of(aws)),
        service_(deployment.context(), options_of(aws, authority),
                 *deployment.system().count_names) {}

  void on_storm() override { is_in_storm_ = true; }
  void on_healed() override {
    is_in_storm_ = false;
    service_.settle();
  }

  // A program's own value wins, and an empty one removes the variable.
  void prepare(const sim::Machine&, packaged::Program& program) override {
    for (const auto& [name, value] : variables_) {
      const auto given = program.environment.try_emplace(name, value).first;
      if (given->second.empty()) program.environment.erase(given);
    }
  }

 private:
  scenarios::SimulatedAwsOptions options_of(const AwsSettings& aws,
                                            const scenarios::CertificateAuthority& authority) {
    scenarios::SimulatedAwsOptions options{
        .machine = kAwsMachine,
        .faults = aws.faults,
        .is_calm = [this] { return !is_in_storm_ || deployment_.are_faults_held(); },
        .layer = {.node = {},
                  .longest_delay = aws.longest_delay,
                  .s3_domains = {aws_faults::kS3Domain}},
        .ports = aws.ports,
        .port_without_faults = kTruePort,
        .authority = &authority,
        .ip_address = kAwsAddress,
        .first_requests = requests_that_create(aws),
        .search = deployment_.system().search.get()};
    options.ports.insert({80, kEndpointPort});
    return options;
  }

  Deployment& deployment_;
  const std::map<std::string, std::string> variables_;
  bool is_in_storm_ = false;
  scenarios::SimulatedAws service_;
};

}  // namespace

System with_aws(System system) {
  if (!system.aws) return system;
  const auto authority = std::make_shared<const scenarios::CertificateAuthority>();
  const auto introduce = [&](Host& host) {
    host.program.hosts[kAwsAddress] = kAwsMachine;
    std::vector<std::string>& aliases = host.program.aliases[kAwsAddress];
    aliases = system.aws->aliases;
    aliases.emplace_back("*.amazonaws.com");
    host.program.files[kAuthorityFile] = authority->certificate();
    host.program.modes[kAuthorityFile] = 0444;
    // libcurl reads no variable. An image's file is kept, as it may have the project's authority.
    if (!host.program.container) {
      host.program.files.try_emplace(kSystemAuthoritiesFile, authority->certificate());
    }
  };
  for (Host& host : system.machines) introduce(host);
  for (Client& client : system.clients) introduce(client.host);
  system.aws->is_served = true;
  // It comes first, so that late writes are done before another extension checks the state.
  system.extensions.emplace(system.extensions.begin(),
                            [aws = *system.aws, authority](Deployment& deployment) {
                              return std::make_unique<AwsRun>(deployment, aws, *authority);
                            });
  return system;
}

}  // namespace keelson::programs
