// Tested by tests/scenarios/aws/test_referee.py.
#include <fmt/format.h>

#include <algorithm>

#include "core/digest/checksums.h"
#include "core/http/http.h"
#include "core/http/xml.h"
#include "scenarios/aws/referee/models.h"
#include "scenarios/aws/referee/register.h"

namespace keelson::scenarios::referee {

namespace {

constexpr std::string_view kObjectKeys[] = {"a/1", "a/2", "b", "c/1"};
constexpr int kObjects = std::size(kObjectKeys);

std::string content_of(int value) {
  return fmt::format("{0:08}{0:08}", value);
}
bool is_present(int value) {
  return value != Register::kAbsent;
}

class S3Model final : public Model {
 public:
  explicit S3Model(Client& client) : client_(client), objects_(kObjects, Register(client)) {
    client_.succeeded(client_.s3("PUT", "/sources"));
    client_.succeeded(client_.s3("PUT", "/things"));
  }

  void step() override {
    const int key = client_.roll(kObjects);
    const int kind = client_.roll(20);
    if (kind < 5) return get(key);
    if (kind < 8) return put(key);
    if (kind < 10) return put_if_absent(key);
    if (kind < 12) return copy(key);
    if (kind < 13) return write(key, Register::kAbsent, client_.s3("DELETE", path_of(key)));
    if (kind < 14) return delete_from(key);
    if (kind < 19) return list();
    make_again();
  }

  void finish() override {
    for (int key = 0; key < kObjects; ++key) get(key);
  }

 private:
  static std::string path_of(int key) { return fmt::format("/things/{}", kObjectKeys[key]); }

  void write(int key, int value, const Answer& answer) {
    client_.succeeded(answer);
    objects_[key].write(value, answer);
  }

  void put(int key) {
    const int value = client_.new_number();
    write(key, value, client_.s3("PUT", path_of(key), content_of(value)));
  }

  void put_if_absent(int key) {
    const int value = client_.new_number();
    const Answer answer =
        client_.s3("PUT", path_of(key), content_of(value), "If-None-Match: *\r\n");
    if (client_.allow(answer.status == 409, "a conditional PUT conflicts")) {
      return client_.require(objects_[key].has_write_under_way(), "a conflict needs another write");
    }
    if (answer.is_definite())
      objects_[key].read([&](int old) { return is_present(old) != answer.is_ok(); });
    if (answer.status != 412) write(key, value, answer);
  }

  void copy(int key) {
    const int value = client_.new_number();
    const std::string source = fmt::format("/sources/{}", value);
    if (!client_.succeeded(client_.s3("PUT", source, content_of(value)))) return;
    const Answer answer =
        client_.s3("PUT", path_of(key), "", "x-amz-copy-source: " + source + "\r\n");
    if (!client_.allow(answer.is_ok() && answer.says("<Error>"), "a copy fails inside a 200"))
      write(key, value, answer);
  }

  void get(int key) {
    const Answer answer = client_.s3("GET", path_of(key));
    if (answer.status != 404 && !client_.succeeded(answer)) return;
    client_.allow(answer.is_cut, "a body ends early");
    objects_[key].read([&](int value) {
      if (!is_present(value)) return answer.says("NoSuchKey");
      return answer.is_cut ? content_of(value).starts_with(answer.body)
                           : content_of(value) == answer.body;
    });
  }

  Answer send_deletes(int first) {
    std::string body = "<Delete>";
    for (int key = first; key < kObjects; ++key)
      body += fmt::format("<Object><Key>{}</Key></Object>", kObjectKeys[key]);
    body += "</Delete>";
    return client_.s3("POST", "/things?delete", body,
                      "Content-MD5: " + api::base64_encode(api::md5(body)) + "\r\n");
  }

  void delete_from(int first) {
    const Answer answer = send_deletes(first);
    for (int key = first; key < kObjects; ++key) {
      const auto is_listed = [&](const char* list) {
        return answer.says(fmt::format("<{}><Key>{}<", list, kObjectKeys[key]));
      };
      client_.require(!answer.is_ok() || is_listed("Error") != is_listed("Deleted"),
                      "a batch answers for each entry once");
      if (!client_.allow(is_listed("Error"), "DeleteObjects leaves a key"))
        write(key, Register::kAbsent, answer);
    }
  }

  // Returns the keys and common prefixes of all pages, or nothing if a request has failed.
  std::optional<std::vector<std::string>> read_pages(const std::string& query, std::size_t limit) {
    std::vector<std::string> names;
    bool follows_empty_page = false;
    for (std::string token;;) {
      const Answer answer = client_.s3(
          "GET", fmt::format("/things?list-type=2&max-keys={}{}{}", limit, query, token));
      const auto page = api::parse_xml(answer.body);
      if (!client_.succeeded(answer) || !page) return std::nullopt;
      std::multiset<std::string> entries;
      for (const api::XmlElement& each : page->children) {
        if (each.name == "Contents") entries.emplace(each.get("Key"));
        if (each.name == "CommonPrefixes") entries.emplace(each.get("Prefix"));
      }
      client_.require(
          entries.size() <= limit && page->get("KeyCount") == std::to_string(entries.size()),
          "a page keeps to its limit and its count");
      if (follows_empty_page && !entries.empty()) {
        client_.allow(entries.begin()->ends_with('/'), "an empty page comes before a folder");
        client_.allow(!entries.begin()->ends_with('/'), "an empty page comes before a key");
      }
      names.insert(names.end(), entries.begin(), entries.end());
      if (page->get("IsTruncated") != "true") return names;
      client_.allow(entries.size() < limit, "a listing has a short page");
      follows_empty_page = entries.empty();
      const std::string next =
          "&continuation-token=" + api::percent_encode(page->get("NextContinuationToken"));
      client_.require(std::exchange(token, next) != next, "a token is not repeated");
    }
  }

  void list() {
    const bool has_folders = client_.roll(2) == 1;
    const int first = client_.roll(2);
    const auto names = read_pages(
        fmt::format("{}{}", has_folders ? "&delimiter=/" : "", first > 0 ? "&start-after=a/1" : ""),
        5 - client_.roll(5));
    if (!names) return;
    client_.require(std::ranges::adjacent_find(*names, std::greater_equal()) == names->end(),
                    "entries are in order, and none comes twice");
    std::map<std::string, std::vector<int>> keys_by_entry;
    for (int key = first; key < kObjects; ++key) {
      keys_by_entry[std::string(kObjectKeys[key].substr(0, has_folders ? 2 : 3))].push_back(key);
    }
    for (const std::string& name : *names)
      client_.require(keys_by_entry.contains(name), "a page stays in its range");
    for (const auto& [entry, keys] : keys_by_entry) {
      const bool is_listed = std::ranges::count(*names, entry) > 0;
      if (is_listed && keys.size() > 1) continue;  // A folder does not tell which key it has.
      for (const int key : keys)
        objects_[key].read([&](int value) { return is_present(value) == is_listed; });
    }
  }

  void make_again() {
    const bool has_faults = client_.has_faults();
    client_.use_true_address();
    delete_from(0);
    client_.use_true_address(!has_faults);
    const Answer deleted = client_.s3("DELETE", "/things");
    if (deleted.kind == Answer::Kind::unknown) client_.sleep(kLateWithin);
    if (deleted.is_ok()) {
      const Answer answer = send_deletes(kObjects - 1);
      client_.require(!answer.is_ok(), "a deleted resource takes no batch");
      objects_.back().write(Register::kAbsent, answer);
    }
    client_.use_true_address();
    client_.succeeded(client_.s3("PUT", "/things"));
  }

  Client& client_;
  std::vector<Register> objects_;
};

}  // namespace

std::unique_ptr<Model> make_bucket_model(Client& client) {
  return std::make_unique<S3Model>(client);
}

}  // namespace keelson::scenarios::referee
