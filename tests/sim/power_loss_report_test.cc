#include "sim/disk/power_loss_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace keelson::sim {
namespace {

class PowerLossReportTest : public testing::Test {
 protected:
  Entry synced_file(BytesView content) {
    Entry entry{.file = std::make_shared<FileImage>(used_), .directory = nullptr};
    entry.file->write(content, 0);
    entry.make_durable(entry.change_count());
    return entry;
  }

  std::vector<std::string> lose(const LossShares& shares) {
    const PowerLossReport report(root_);
    Choices choices(1);
    Losses losses;
    const auto everywhere = [&](const std::string&) -> const LossShares& { return shares; };
    root_.lose_power(everywhere, "", choices.stream("loss"), losses);
    return report.differences(root_);
  }

  void leave_everything_unsynced() {
    const Entry data{.file = nullptr, .directory = std::make_shared<DirectoryImage>()};
    const Entry longer = synced_file("one");
    const Entry changed = synced_file("one");
    const Entry rewritten = synced_file("one");
    root_.install({{"data", data}, {"removed", synced_file("")}, {"replaced", synced_file("a")}});
    data.directory->install({{"changed", changed}, {"longer", longer}, {"same", rewritten}});
    longer.file->write("two", 3);
    changed.file->write("two", 0);
    rewritten.file->write("one", 0);
    root_.apply({{"new", synced_file("")}});
    root_.apply({{"removed", std::nullopt}});
    root_.apply({{"replaced", synced_file("b")}});
  }

 private:
  std::shared_ptr<std::uint64_t> used_ = std::make_shared<std::uint64_t>(0);
  DirectoryImage root_;
};

TEST_F(PowerLossReportTest, NamesEachPathThatDiffers) {
  leave_everything_unsynced();
  EXPECT_THAT(
      lose({.lose_all_per_million = 1'000'000, .lose_entry_per_million = 1'000'000}),
      testing::ElementsAre("/new is gone", "/data/changed lost writes",
                           "/data/longer lost writes: it has 3 bytes instead of 6",
                           "/removed is back", "/replaced is the older file of that name again"));
}

TEST_F(PowerLossReportTest, SaysNothingIfAllIsKept) {
  leave_everything_unsynced();
  EXPECT_THAT(lose({}), testing::IsEmpty());
}

}  // namespace
}  // namespace keelson::sim
