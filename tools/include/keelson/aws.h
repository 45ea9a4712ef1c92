// Lets the AWS SDK for C++ run in the clients and services of a ClusterStorm. Link the SDK beside
// keelson::gtest and keelson::cluster. docs/testing/applications.md is the tutorial.
//
// * Call connect_aws_sdk(storm) before run(). It takes the place of Aws::InitAPI().
// * Make the SDK's clients inside a client or a service, with any configuration.
// * The SDK's own signatures, retries and back-off run. Its threads do not, so the functions that
//   end with Async or Callable meet the tripwire.
//
// Keelson is built without the SDK, so all that knows it is in this file.
#pragma once

#include <aws/core/Aws.h>
#include <aws/core/client/ClientConfiguration.h>
#include <aws/core/client/CoreErrors.h>
#include <aws/core/config/ConfigAndCredentialsCacheManager.h>
#include <aws/core/http/HttpClient.h>
#include <aws/core/http/standard/StandardHttpRequest.h>
#include <aws/core/http/standard/StandardHttpResponse.h>
#include <aws/core/utils/crypto/Hash.h>
#include <aws/core/utils/crypto/SecureRandom.h>
#include <keelson/storm.h>
#include <sys/random.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "sim/tripwire/tripwire.h"

namespace keelson::scenarios {

namespace sdk {

class Transport : public Aws::Http::HttpClient {
 public:
  Transport(ApplicationStorm& storm, const Aws::Client::ClientConfiguration& config)
      : storm_(storm),
        own_domain_("." + std::string(Aws::Http::URI(config.endpointOverride).GetAuthority())) {
    const long ms =
        config.httpRequestTimeoutMs > 0 ? config.httpRequestTimeoutMs : config.requestTimeoutMs;
    if (ms > 0) patience_ = std::chrono::milliseconds(ms);
  }

  // The SDK then frames an upload and its checksum, as it does for curl.
  bool IsDefaultAwsHttpClient() const override { return true; }

  std::shared_ptr<Aws::Http::HttpResponse> MakeRequest(
      const std::shared_ptr<Aws::Http::HttpRequest>& request,
      Aws::Utils::RateLimits::RateLimiterInterface* /*read_limiter*/,
      Aws::Utils::RateLimits::RateLimiterInterface* /*write_limiter*/) const override {
    auto response = std::make_shared<Aws::Http::Standard::StandardHttpResponse>(request);
    HttpReply reply = storm_.send_http(own_form_of(*request), patience_);
    if (reply.status == 0) {
      response->SetClientErrorType(Aws::Client::CoreErrors::NETWORK_CONNECTION);
      response->SetClientErrorMessage(reply.why.c_str());
    } else {
      hand_over(reply, *request, *response);
    }
    return response;
  }

 private:
  // The nodes find a bucket in the name of a host only below AWS's domain.
  std::string host_at_aws(const std::string& address) const {
    const std::string host = address.substr(0, address.find(':'));
    if (!host.ends_with(own_domain_) || host.ends_with(".amazonaws.com")) return address;
    return host.substr(0, host.size() - own_domain_.size()) + ".s3.amazonaws.com";
  }

  HttpRequest own_form_of(Aws::Http::HttpRequest& request) const {
    const Aws::String uri = request.GetURIString();
    const std::size_t path = std::min(uri.find_first_of("/?", uri.find("://") + 3), uri.size());
    HttpRequest own{Aws::Http::HttpMethodMapper::GetNameForHttpMethod(request.GetMethod()),
                    uri.substr(path).c_str()};
    if (!own.target.starts_with('/')) own.target.insert(0, "/");
    for (const auto& [name, value] : request.GetHeaders()) {
      // That header describes the real computer, and no signature covers it.
      if (name == "user-agent") continue;
      own.headers.push_back(
          {name.c_str(), name == "host" ? host_at_aws(value.c_str()) : value.c_str()});
    }
    if (const auto& stream = request.GetContentBody()) {
      std::ostringstream bytes;
      bytes << stream->rdbuf();
      own.body = std::move(bytes).str();
    }
    if (const auto& tell = request.GetDataSentEventHandler())
      tell(&request, static_cast<long long>(own.body.size()));
    return own;
  }

  static void hand_over(HttpReply& reply, Aws::Http::HttpRequest& request,
                        Aws::Http::HttpResponse& response) {
    response.SetResponseCode(static_cast<Aws::Http::HttpResponseCode>(reply.status));
    for (const HttpField& field : reply.headers)
      response.AddHeader(field.name.c_str(), Aws::String(field.value.c_str()));
    if (const auto& tell = request.GetHeadersReceivedEventHandler()) tell(&request, &response);
    Bytes& body = reply.value;
    for (const auto& [algorithm, hash] : request.GetResponseValidationHashes())
      hash->Update(reinterpret_cast<unsigned char*>(body.data()), body.size());
    response.GetResponseBody().write(body.data(), static_cast<std::streamsize>(body.size()));
    response.GetResponseBody().flush();
    if (const auto& tell = request.GetDataReceivedEventHandler())
      tell(&request, &response, static_cast<long long>(body.size()));
  }

  ApplicationStorm& storm_;
  const std::string own_domain_;
  Duration patience_ = ClusterClient::kPatience;
};

class TransportFactory : public Aws::Http::HttpClientFactory {
 public:
  explicit TransportFactory(ApplicationStorm& storm) : storm_(storm) {}

  std::shared_ptr<Aws::Http::HttpClient> CreateHttpClient(
      const Aws::Client::ClientConfiguration& config) const override {
    return std::make_shared<Transport>(storm_, config);
  }
  std::shared_ptr<Aws::Http::HttpRequest> CreateHttpRequest(
      const Aws::String& uri, Aws::Http::HttpMethod method,
      const Aws::IOStreamFactory& streams) const override {
    return CreateHttpRequest(Aws::Http::URI(uri), method, streams);
  }
  std::shared_ptr<Aws::Http::HttpRequest> CreateHttpRequest(
      const Aws::Http::URI& uri, Aws::Http::HttpMethod method,
      const Aws::IOStreamFactory& streams) const override {
    auto request = std::make_shared<Aws::Http::Standard::StandardHttpRequest>(uri, method);
    request->SetResponseStreamFactory(streams);
    return request;
  }

 private:
  ApplicationStorm& storm_;
};

// The SDK's own source reads a descriptor that was opened before the run, unseen by the tripwire.
class RandomBytes : public Aws::Utils::Crypto::SecureRandomBytes,
                    public Aws::Utils::Crypto::SecureRandomFactory {
 public:
  void GetBytes(unsigned char* into, std::size_t size) override { arc4random_buf(into, size); }
  std::shared_ptr<SecureRandomBytes> CreateImplementation() const override {
    return std::make_shared<RandomBytes>();
  }
};

// The SDK then finds its keys at once, and looks neither into ~/.aws nor for the instance metadata.
inline void replace_variables(const S3Keys& keys) {
  std::vector<std::string> inherited;
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string_view entry = *each;
    if (entry.starts_with("AWS_")) inherited.emplace_back(entry.substr(0, entry.find('=')));
  }
  for (const std::string& name : inherited) unsetenv(name.c_str());
  const std::pair<const char*, std::string> variables[] = {
      {"AWS_ACCESS_KEY_ID", keys.access_key},
      {"AWS_SECRET_ACCESS_KEY", keys.secret_key},
      {"AWS_REGION", keys.region},
      {"AWS_DEFAULT_REGION", keys.region},
      {"AWS_CONFIG_FILE", "/dev/null"},
      {"AWS_SHARED_CREDENTIALS_FILE", "/dev/null"},
      {"AWS_EC2_METADATA_DISABLED", "true"}};
  for (const auto& [name, value] : variables) setenv(name, value.c_str(), 1);
}

}  // namespace sdk

// A run is a process of its own, so this changes the SDK and its variables only for that run.
inline void connect_aws_sdk(ClusterStorm& storm) {
  const sim::TripwireLifted lifted;
  sdk::replace_variables(storm.aws_keys());
  Aws::SDKOptions options;
  options.httpOptions.httpClientFactory_create_fn = [&] {
    return std::make_shared<sdk::TransportFactory>(storm);
  };
  options.cryptoOptions.secureRandomFactory_create_fn = [] {
    return std::make_shared<sdk::RandomBytes>();
  };
  // The sources of credentials demand a thread, which stays idle. The default is one for each core.
  options.ioOptions.clientBootstrap_create_fn = [] {
    Aws::Crt::Io::EventLoopGroup loops(1);
    Aws::Crt::Io::DefaultHostResolver resolver(loops, 1, 1);
    return std::make_shared<Aws::Crt::Io::ClientBootstrap>(loops, resolver);
  };
  // The default would read the system's certificates, which takes longer than many a run.
  options.ioOptions.tlsConnectionOptions_create_fn = [] { return nullptr; };
  Aws::InitAPI(options);
  // That call does nothing if the test program has made one before.
  Aws::Http::SetHttpClientFactory(options.httpOptions.httpClientFactory_create_fn());
  Aws::Http::InitHttp();
  Aws::Utils::Crypto::SetSecureRandomFactory(options.cryptoOptions.secureRandomFactory_create_fn());
  Aws::Utils::Crypto::InitCrypto();
  Aws::Config::ReloadCachedConfigFile();
  Aws::Config::ReloadCachedCredentialsFile();
}

}  // namespace keelson::scenarios
