// The parts of S3's model that several operations share.
#pragma once

#include "scenarios/node/requests/operations.h"

namespace keelson::scenarios::requests {

inline constexpr const char* kObjectKeys = "a|a|a|a/1|a/2|b|b|c d/é";
inline constexpr const char* kAccessDenied = "403 AccessDenied";
inline constexpr Member kTransitionMinimum = {"x-amz-transition-default-minimum-object-size",
                                              "all_storage_classes_128K"};

// The key and the version may be empty.
struct Target {
  std::string bucket;
  std::string key = {};
  std::string version = {};
};

// --- drawing ---

// These may suspend, because they mostly create a bucket that is missing.
std::string draw_bucket(Client& client);
Target draw_object(Client& client);
Target draw_version(Client& client);

std::string draw_version_id(Client& client, const Target& target);
// Returns the target's ETag, or another.
std::string draw_etag(Client& client, const Target& target);
std::string draw_body(Client& client, Text sizes);
Lock draw_retention(Client& client);
// `setting` is a query parameter without a value.
Request s3_request(Client& client, Text method, const Target& target, Text setting = "");
// Draws the metadata, tags, ACL and lock of a new object, and adds their headers.
Version draw_properties(Client& client, const Target& target, Request& request);
void draw_write_condition(Client& client, const Target& target, Request& request);
void draw_read_conditions(Client& client, const Target& target, Text prefix, Request& request);
Target draw_source(Client& client, Request& request);
void delete_version(Client& client, const Target& target);
// The model may be empty. Unless it refuses the request, the bucket keeps the document.
using SettingModel = std::function<void(Prediction& must, Bucket& bucket)>;
bool put_setting(Client& client, const std::string& name, Text parameter,
                 const std::string& document, const SettingModel& model);

// --- permissions ---

bool is_blocked(const Bucket& bucket, Text flag);
bool has_acls(const Bucket& bucket);
void add_facts(Prediction& must, const Version& properties);
// Adds "Version" to the action where the target's version demands it.
bool is_allowed(const Prediction& must, const Target& target, Text action,
                bool names_version = true);
// Returns the list of permissions that a request needs to write an object.
std::string permissions_to_write(const Prediction& must);
// Returns the error for a missing object, which only a caller who may list it gets to see.
std::string absence(const Prediction& must, const Target& target, Text error);
void check_public_acl(Prediction& must, const Bucket& bucket);

// These return null if the request must be refused. `actions` is a list, and may have gaps.
Bucket* open_bucket(Prediction& must, const Target& target, Text actions);
Version* open_version(Prediction& must, const Target& target, Text actions);
const Version* open_source(Prediction& must, const Target& source);

// --- state ---

// Returns the text of the first such element in the document of a setting.
std::string setting_of(const Bucket& bucket, Text setting, Text name);
// It may return a delete marker.
Version* find_version(Account& account, const Target& target);
bool is_locked(const Lock& lock, std::int64_t now, bool bypasses);
// Returns 200, 304 or 412.
int status_by_conditions(const Prediction& must, const Version& version, Text prefix);
// Returns the error of an If-Match on a write, or "".
std::string mismatch_of(const Prediction& must, const Target& target, Text wanted);
void check_lock(Prediction& must, const Bucket& bucket, const Lock& lock);
// The node may check this before or after the rights of the caller.
void check_date_of_lock(Prediction& must, const Lock& lock);
// Checks the conditions, and makes the object current. Returns false if it must be refused.
bool store_object(Prediction& must, const Target& target, Version& object, Text event);
// Deletes as DeleteObject does. Returns the version that it has removed, or the new marker.
// The answer has a new marker's id at that path. `cause` is null for a lifecycle rule.
std::optional<Version> remove_object(Account& account, const Target& target, Text path_of_id,
                                     Prediction* cause);

void set_body(Version& object, const std::string& body, Text algorithm);
std::string etag_of(Text body);
std::string digest_of(Text algorithm, Text body);
std::string checksum_header(Text algorithm);
std::string xml_of(const Checksum& checksum);
std::string xml_of_tags(const Fields& tags);
std::string xml_of_acl(bool is_public);
std::string storage_class_of(const Version& version);

// --- rules ---

void predict_cors(Prediction& must, const Bucket& bucket);
void predict_expiry(Prediction& must, const Target& target, const Version& object);
void predict_abort(Prediction& must, const Bucket& bucket, const Upload& upload);
// `cause` is null for a lifecycle rule.
void notify(Account& account, const Target& target, const Version& version, Text event,
            Prediction* cause);

}  // namespace keelson::scenarios::requests
