#include "core/s3/buckets/settings.h"

#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

class S3SettingsTest : public S3Fixture {
 protected:
  S3SettingsTest() : S3Fixture({.is_encrypted_at_rest = true}) {}

  HttpResponse set(const std::string& name, const std::string& body) {
    return ask("PUT", "/bucket?" + name, {}, body);
  }
};

struct Setting {
  std::string parameter;
  std::string holds;    // Says what is so anyway.
  std::string changes;  // Asks for what is not there.
  std::string path;     // The answer of a later GET.
  std::string value;
};

const std::vector<Setting> kSettings = {
    {"accelerate", "<AccelerateConfiguration><Status>Suspended</Status></AccelerateConfiguration>",
     "<AccelerateConfiguration><Status>Enabled</Status></AccelerateConfiguration>", "Status",
     "Suspended"},
    {"requestPayment",
     "<RequestPaymentConfiguration><Payer>BucketOwner</Payer></RequestPaymentConfiguration>",
     "<RequestPaymentConfiguration><Payer>Requester</Payer></RequestPaymentConfiguration>", "Payer",
     "BucketOwner"},
    {"abac", "<AbacStatus><Status>Disabled</Status></AbacStatus>",
     "<AbacStatus><Status>Enabled</Status></AbacStatus>", "Status", "Disabled"},
    {"logging", "<BucketLoggingStatus/>",
     "<BucketLoggingStatus><LoggingEnabled><TargetBucket>b</TargetBucket></LoggingEnabled>"
     "</BucketLoggingStatus>",
     "", ""},
    {"notification", "<NotificationConfiguration/>",
     "<NotificationConfiguration><EventBridgeConfiguration/></NotificationConfiguration>", "", ""},
    {"ownershipControls",
     "<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule>"
     "</OwnershipControls>",
     "<OwnershipControls><Rule><ObjectOwnership>Nobody</ObjectOwnership></Rule>"
     "</OwnershipControls>",
     "Rule.ObjectOwnership", "ObjectWriter"},
    {"publicAccessBlock",
     "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls>"
     "<IgnorePublicAcls>true</IgnorePublicAcls><BlockPublicPolicy>true</BlockPublicPolicy>"
     "<RestrictPublicBuckets>false</RestrictPublicBuckets></PublicAccessBlockConfiguration>",
     "<PublicAccessBlockConfiguration><BlockPublicAcls>perhaps</BlockPublicAcls>"
     "</PublicAccessBlockConfiguration>",
     "RestrictPublicBuckets", "false"},
    {"encryption",
     "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
     "<SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>"
     "<BucketKeyEnabled>true</BucketKeyEnabled></Rule></ServerSideEncryptionConfiguration>",
     "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
     "<SSEAlgorithm>aws:kms</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule>"
     "</ServerSideEncryptionConfiguration>",
     "Rule.ApplyServerSideEncryptionByDefault.SSEAlgorithm", "AES256"},
};

std::string value_at(const XmlElement& root, std::string path) {
  const XmlElement* element = &root;
  while (!path.empty()) {
    const std::size_t dot = std::min(path.find('.'), path.size());
    element = element->find(path.substr(0, dot));
    if (element == nullptr) return "(missing)";
    path.erase(0, dot + 1);
  }
  return element->text;
}

TEST_F(S3SettingsTest, WhatHoldsAnywayIsKeptAndWhatDoesNotIsRefused) {
  for (const Setting& one : kSettings) {
    const HttpResponse before = ask("GET", "/bucket?" + one.parameter);
    EXPECT_EQ(error_of(set(one.parameter, one.changes)), "501 NotImplemented") << one.parameter;
    EXPECT_EQ(ask("GET", "/bucket?" + one.parameter).status, before.status);
    for (int time = 0; time < 2; ++time) {
      EXPECT_EQ(set(one.parameter, one.holds).status, 200) << one.parameter;
      const XmlElement kept = xml_of(ask("GET", "/bucket?" + one.parameter));
      EXPECT_EQ(value_at(kept, one.path), one.value) << one.parameter;
    }
    EXPECT_EQ(error_of(set(one.parameter, one.changes)), "501 NotImplemented") << one.parameter;
    EXPECT_EQ(value_at(xml_of(ask("GET", "/bucket?" + one.parameter)), one.path), one.value);
    EXPECT_EQ(error_of(set(one.parameter, "<x/>")), "400 MalformedXML");
    EXPECT_EQ(error_of(ask("PUT", "/nobody?" + one.parameter, {}, one.holds)), "404 NoSuchBucket");
  }
  EXPECT_EQ(error_of(set("accelerate", "<AccelerateConfiguration/>")), "400 MalformedXML");
  EXPECT_EQ(ask("DELETE", "/bucket?encryption").status, 204);
  EXPECT_EQ(error_of(ask("GET", "/bucket?encryption")),
            "404 ServerSideEncryptionConfigurationNotFoundError");
}

TEST_F(S3SettingsTest, ARepeatedSettingIsNotWrittenAgain) {
  set("accelerate", kSettings[0].holds);
  const auto version = store_.version;
  EXPECT_EQ(set("accelerate", kSettings[0].holds).status, 200);
  EXPECT_EQ(store_.version, version);
}

// A setting that rules out public ACLs, and a public ACL, never hold at once.
TEST_F(S3SettingsTest, ABucketIsPublicOrItsSettingsForbidIt) {
  const std::string enforced =
      "<OwnershipControls><Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule>"
      "</OwnershipControls>";
  const auto open = [&] {
    return error_of(ask("PUT", "/bucket?acl", {{"x-amz-acl", "public-read"}}));
  };
  const auto close = [&] { return ask("PUT", "/bucket?acl", {{"x-amz-acl", "private"}}).status; };
  const std::string block = kSettings[6].holds;
  ASSERT_EQ(kSettings[6].parameter, "publicAccessBlock");
  EXPECT_EQ(open(), "200 ");
  EXPECT_EQ(error_of(set("ownershipControls", enforced)),
            "400 InvalidBucketAclWithObjectOwnership");
  EXPECT_EQ(error_of(set("publicAccessBlock", block)), "200 ");
  EXPECT_EQ(close(), 200);
  EXPECT_EQ(set("ownershipControls", enforced).status, 200);
  EXPECT_EQ(open(), "400 AccessControlListNotSupported");
  EXPECT_EQ(ask("DELETE", "/bucket?ownershipControls").status, 204);
  const std::string only_new =
      "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls>"
      "</PublicAccessBlockConfiguration>";
  EXPECT_EQ(set("publicAccessBlock", only_new).status, 200);
  EXPECT_EQ(open(), "403 AccessDenied");
  EXPECT_EQ(close(), 200);
  EXPECT_EQ(ask("DELETE", "/bucket?publicAccessBlock").status, 204);
  EXPECT_EQ(open(), "200 ");
  EXPECT_EQ(set("publicAccessBlock", only_new).status, 200) << "the ACL it has goes on";
}

TEST_F(S3SettingsTest, WhatThereIsNeverOfIsNotFound) {
  for (const std::string name : {"analytics", "intelligent-tiering", "inventory", "metrics"}) {
    EXPECT_EQ(xml_of(ask("GET", "/bucket?" + name)).get("IsTruncated"), "false") << name;
    EXPECT_EQ(error_of(ask("GET", "/bucket?id=1&" + name)), "404 NoSuchConfiguration") << name;
    EXPECT_EQ(error_of(ask("DELETE", "/bucket?id=1&" + name)), "404 NoSuchConfiguration") << name;
    EXPECT_EQ(error_of(ask("PUT", "/bucket?id=1&" + name, {}, "<x/>")), "501 NotImplemented");
  }
}

TEST_F(S3SettingsTest, CreatingABucketSaysWhoOwnsItsObjects) {
  const auto create = [&](const std::string& ownership, const std::string& acl) {
    return error_of(
        ask("PUT", "/owned", {{"x-amz-object-ownership", ownership}, {"x-amz-acl", acl}}));
  };
  EXPECT_EQ(create("Everybody", "private"), "400 InvalidArgument");
  EXPECT_EQ(create("BucketOwnerEnforced", "public-read"),
            "400 InvalidBucketAclWithObjectOwnership");
  EXPECT_EQ(ask("HEAD", "/owned").status, 404);
  EXPECT_EQ(create("BucketOwnerPreferred", "public-read"), "200 ");
  EXPECT_EQ(value_at(xml_of(ask("GET", "/owned?ownershipControls")), "Rule.ObjectOwnership"),
            "BucketOwnerPreferred");
}

}  // namespace
}  // namespace keelson::api::s3
