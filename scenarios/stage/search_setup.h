// SearchSetup: what the tester gives a search before its first run.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace keelson::scenarios {

// Keeps the results of baselines for other workers, and for later calls of the tester.
class BaselineStore {
 public:
  virtual ~BaselineStore() = default;

  // Offers the stored text to `take`. If there is none, or that returns false, the result of `make`
  // is stored. Other processes wait for that, if they ask for the same key.
  virtual void share(const std::string& key, const std::function<bool(const std::string&)>& take,
                     const std::function<std::string()>& make) = 0;

  // These keep compiled programs. The first returns the name that the others take.
  virtual std::string put_file(const std::string& content) = 0;
  virtual bool has_file(const std::string& name) = 0;
  virtual std::optional<std::string> file(const std::string& name) = 0;
};

struct SearchSetup {
  std::shared_ptr<BaselineStore> store = {};  // It may be null.
  // Returns the sorted, relative paths of the source files in a folder. It may be empty.
  std::function<std::vector<std::string>(const std::string& folder)> list_sources = {};
  // It is told which test is under way in a baseline, as "FORMAT:NAME", or else an empty text.
  std::function<void(const std::string& test)> on_test = {};
  std::vector<std::string> skipped = {};  // These are names that `on_test` has got.
};

}  // namespace keelson::scenarios
