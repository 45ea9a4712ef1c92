// Tested by tests/scenarios/aws/test_reaching_it.py.
#include "scenarios/aws/extension/initialization.h"

#include <string_view>

namespace keelson::programs {

namespace {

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

}  // namespace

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

void warn_of_failed_scripts(scenarios::Report& report, packaged::Program& program) {
  program.on_output = [&report, also = program.on_output](int descriptor, BytesView bytes) {
    if (descriptor == 2) report.warn(std::string(bytes.substr(0, bytes.find('\n'))));
    if (also) also(descriptor, bytes);
  };
}

}  // namespace keelson::programs
