// HTTPS inside a simulated world, with the same bytes in every run of a seed.
//
// The node's own TLS cannot do that: OpenSSL asks this computer for randomness and the time. Here
// each call into OpenSSL gets the machine's randomness, and the time goes into nothing that is
// sent.
#pragma once

#include <memory>
#include <string>

#include "core/runtime/env.h"

namespace keelson::scenarios {

// Its key is the same everywhere and no secret, so only simulated machines may trust it.
class CertificateAuthority {
 public:
  CertificateAuthority();
  ~CertificateAuthority();

  // Returns its certificate in PEM.
  const std::string& certificate() const { return certificate_; }

 private:
  friend class HttpsNetwork;
  struct Keys;

  const std::unique_ptr<Keys> keys_;
  std::string certificate_;
};

// Its listeners show a certificate for whichever name the client asks for, or else for `ip_address`
// and localhost. As LocalStack does, they also serve clients that speak no TLS.
class HttpsNetwork : public Network {
 public:
  // The references outlive this object, which outlives its connections.
  HttpsNetwork(Env& env, const CertificateAuthority& authority, std::string ip_address);
  ~HttpsNetwork() override;

  Result<std::unique_ptr<Listener>> listen(const Address& address) override;
  // This is plain TCP.
  Result<std::unique_ptr<Connection>> connect(const Address& address, Deadline deadline) override;

 private:
  class Server;
  class Port;

  Env& env_;
  const std::unique_ptr<Server> server_;
};

}  // namespace keelson::scenarios
