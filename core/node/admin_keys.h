// AdminKeys: the people who may log in to the admin listener, what signs their sessions
// (admin/login/sessions.h), and the certificate that the listener shows. Part of the configuration;
// an operator may renew it while the node runs.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "core/base/bytes.h"
#include "core/transport/peer_tls.h"

namespace keelson {

enum class AdminRole { read_only, full };

struct AdminOperator {
  std::string secret_key;
  AdminRole role = AdminRole::read_only;
};

inline constexpr std::size_t kSessionKeyBytes = 64;

struct AdminKeys {
  std::map<std::string, AdminOperator, std::less<>> operators;  // By access key; empty: no logins.
  // Signs sessions, and is the same on all nodes. REQUIRES: kSessionKeyBytes, if there are
  // operators.
  Bytes session_key;
  // Sessions signed with this key are accepted too, so that keys can be changed node by node.
  // Empty: none.
  Bytes previous_session_key;
  // What the listener shows its clients; empty: it speaks plain HTTP. Authorities are not looked
  // at.
  raft::TlsMaterial tls = {};
};

}  // namespace keelson
