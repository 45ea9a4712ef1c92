// AwsGateway: the machine "aws", which has AWS's faults and stands before the storm's cluster. It
// is the simulated AWS of the tester, with those nodes in place of its own.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "scenarios/aws/simulated_aws.h"
#include "scenarios/node/storms/user/cluster_options.h"

namespace keelson::scenarios {

class Storm;

// The nodes take a host below this domain for a bucket, and so does the gateway.
inline constexpr const char* kRegionalS3Domain = "s3.us-east-1.amazonaws.com";

struct AwsWishes {
  // Reads the names that begin with "aws_". Wrong ones end the run as a misuse.
  explicit AwsWishes(const ClusterOptions& options);

  // Returns the options that the storm itself gets.
  ClusterOptions rest_of(ClusterOptions options) const;

  std::vector<std::string> faults;  // Their names have no prefix.
  std::vector<std::string> named;   // These were asked for one by one, and so must strike.
  bool strikes_resources = false;
};

class AwsGateway {
 public:
  // Lets the world run until the machine serves.
  AwsGateway(Storm& storm, const AwsWishes& wishes, std::vector<OwnCallSite>& sites);

  static Address address();
  // Lets the world run until late writes have landed. REQUIRES: the storm is healed.
  void settle() { aws_.settle(); }
  void count_faults(Evidence::Counts& counts) const;

 private:
  const Report& report_;
  const AwsWishes& wishes_;
  SimulatedAws aws_;
};

}  // namespace keelson::scenarios
