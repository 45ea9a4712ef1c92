// OpenSSL reads a configuration file of the machine at its first use. The first of these two calls
// in a process decides whether it does, for all users of OpenSSL in that process.
#pragma once

namespace keelson {

// What a node computes must not depend on that file. Cheap after the first call.
void use_openssl_without_configuration();

// A process that only hosts simulated nodes calls this before they start. Its own code then gets
// the providers that it would get without them. It reads real files.
void load_openssl_configuration();

}  // namespace keelson
