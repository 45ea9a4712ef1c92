// The disk as Linux has it: write-back by age, failed syncs, ranges and space. The order of changes
// is compared with the real file system in ext4/test_real_outcomes.py.
#include <set>

#include "sim/disk/sim_disk.h"
#include "tests/sim/kernel/packaged_fixture.h"

namespace keelson::packaged {
namespace {

using namespace std::chrono_literals;
using sim::FileSystemType;

constexpr std::string_view kPrelude = R"(
import errno, mmap, os, time
def opened(name, flags=0): return os.open(name, os.O_CREAT | os.O_RDWR | flags)
def synced(name, data):
    file = opened(name); os.write(file, data); os.fsync(file); os.fsync(os.open(".", 0))
    return file
def attempt(call, *arguments):
    try: call(*arguments); print("ok", end=" ", flush=True)
    except OSError as error: print(errno.errorcode[error.errno], end=" ", flush=True)
)";

// One machine that runs Python in /srv. By default a power loss takes all that it can.
class DiskOfLinux {
 public:
  explicit DiskOfLinux(FileSystemType type, std::uint64_t seed = 1) : small_(seed) {
    disk().set_file_system(type);
  }

  // Starts the script anew, and returns what it has printed. It then sleeps.
  std::string run(const std::string& script, Duration span = 1s) {
    if (small_.n1.is_running()) small_.n1.kill();
    const std::string code = std::string(kPrelude) + script + "\ntime.sleep(1000)";
    Program program = {.path = "/usr/bin/python3", .arguments = {"-BIS", "-c", code}};
    program.working_directory = "/srv";
    small_.start(small_.n1, program);
    return go_on(span);
  }
  std::string go_on(Duration span) {
    small_.run_for(span);
    return std::exchange(small_.output, "");
  }
  std::string after_power_loss(const std::string& name) {
    small_.n1.crash();
    return disk().read_visible("srv/" + name).value_or("no file");
  }
  sim::SimDisk& disk() { return small_.n1.disk(); }

 private:
  SmallWorld small_;
};

class Ext4Test : public PackagedTest {};

TEST_F(Ext4Test, NamesAndDataAreWrittenBackAsTheyAge) {
  const std::string write = "os.write(opened('f'), b'new')";
  const std::string map = "m = mmap.mmap(synced('f', b'old'), 0); m[:] = b'new'";
  const std::string busy =
      "f = opened('f'); os.write(f, b'new')\nwhile 1: os.pwrite(f, b'new', 0); time.sleep(1)";
  const std::tuple<std::string, Duration, std::string> table[] = {
      {write, 4s, "no file"}, {write, 7s, ""},
      {write, 29s, ""},       {write, 40s, "new"},
      {busy, 40s, "new"},     {map, 29s, "old"},
      {map, 40s, "new"},      {map + "; time.sleep(100); m[:] = b'3rd'", 140s, "3rd"}};
  for (const auto& [script, age, left] : table) {
    DiskOfLinux machine(FileSystemType::ext4);
    EXPECT_EQ(machine.run(script, age), "");
    EXPECT_EQ(machine.after_power_loss("f"), left) << script << " after " << age.count();
  }
}

TEST_F(Ext4Test, AWriteIsNotKeptWithoutOlderOnesThroughMemoryInItsSector) {
  std::set<std::string> all_left;
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    DiskOfLinux machine(FileSystemType::ext4, seed);
    machine.disk().set_conditions({.at_power_loss = {.lose_write_per_million = 500'000}});
    machine.run(
        "f = synced('f', b'00'); m = mmap.mmap(f, 0)\n"
        "for digit in b'123': m[0] = digit; os.pwrite(f, bytes([digit]), 1)");
    const std::string left = machine.after_power_loss("f");
    EXPECT_TRUE(left[0] == left[1] || left[0] == left[1] + 1) << left;
    all_left.insert(left);
  }
  EXPECT_GT(all_left.size(), 2U);
}

TEST_F(Ext4Test, ASyncOfARangeCoversOnlyItsPages) {
  const std::string before =
      "f = synced('f', b'o' * 8192); os.pwrite(f, b'A', 0); os.pwrite(f, b'B', 4096)\n";
  for (const FileSystemType type : {FileSystemType::ext4, FileSystemType::posix}) {
    for (const char* const sync : {"os.pwrite(opened('f', os.O_DSYNC), b'C', 4097)",
                                   "os.pwrite(opened('f', os.O_SYNC), b'C', 4097)",
                                   "os.pwritev(f, [b'C'], 4097, os.RWF_DSYNC)",
                                   "m = mmap.mmap(f, 0); m[4097] = 67; m.flush(4096, 1)"}) {
      DiskOfLinux machine(type);
      EXPECT_EQ(machine.run(before + sync), "");
      const std::string left = machine.after_power_loss("f");
      EXPECT_EQ(left.substr(0, 1) + left.substr(4096, 3), "oBCo") << sync;
    }
  }
}

TEST_F(Ext4Test, AFailedSyncIsReportedOnceToEachDescriptionThatWasOpen) {
  for (const FileSystemType type : {FileSystemType::ext4, FileSystemType::posix}) {
    DiskOfLinux machine(type);
    machine.disk().fail_next(sim::DiskOperation::sync, 1, "srv/f");
    EXPECT_EQ(machine.run("one, two, three = opened('f'), opened('f'), opened('f', os.O_DSYNC)\n"
                          "os.write(one, b'x')\n"
                          "for each in two, two, os.dup(one), one: attempt(os.fsync, each)\n"
                          "attempt(os.fsync, opened('f'))\n"
                          "attempt(os.write, three, b'y'); attempt(os.write, three, b'y')"),
              "EIO ok EIO ok ok EIO ok ");
    // sync() reports nothing, so the error waits for the next program that asks.
    machine.disk().fail_next(sim::DiskOperation::sync, 1, "srv/f");
    EXPECT_EQ(machine.run("os.write(opened('f'), b'z'); os.sync()"), "");
    EXPECT_EQ(machine.run("attempt(os.fsync, opened('f')); attempt(os.fsync, opened('f'))"),
              "EIO ok ");
  }
}

TEST_F(Ext4Test, AFailedSyncDropsPagesUntilTheyAreWrittenAgain) {
  DiskOfLinux machine(FileSystemType::ext4);
  machine.run("synced('f', b'o' * 20000)");
  machine.disk().fail_next(sim::DiskOperation::sync, 1, "srv/f");
  EXPECT_EQ(
      machine.run("f = opened('f', os.O_TRUNC); os.write(f, b'A' * 5000); attempt(os.fsync, f)\n"
                  "time.sleep(60); os.write(f, b'B'); attempt(os.fsync, f)",
                  70s),
      "EIO ok ");
  EXPECT_EQ(machine.after_power_loss("f"), std::string(4096, '\0') + std::string(904, 'A') + "B");
}

TEST_F(Ext4Test, AFullDiskRefusesHolesButNotReservedSpace) {
  DiskOfLinux machine(FileSystemType::ext4);
  machine.run(
      "os.posix_fallocate(opened('reserved'), 0, 65536); os.ftruncate(opened('holes'), 65536)\n"
      "synced('zeros', bytes(65536)); synced('short', b'x')");
  machine.after_power_loss("");
  machine.disk().leave_free(0);
  EXPECT_EQ(
      machine.run(
          "for name in 'reserved', 'zeros', 'holes': attempt(os.pwrite, opened(name), b'x', 9000)\n"
          "for at in 4095, 4096: attempt(os.pwrite, opened('short'), b'x', at)\n"
          "attempt(os.ftruncate, opened('holes'), 1 << 30)\n"
          "attempt(os.posix_fallocate, opened('holes'), 0, 4096)\n"
          "f = opened('removed'); os.close(f); os.unlink('removed')"),
      "ok ok ENOSPC ok ENOSPC ok ENOSPC ");
  EXPECT_EQ(machine.run("os.unlink('zeros'); attempt(os.pwrite, opened('holes'), b'x', 9000)"),
            "ok ");
}

TEST_F(Ext4Test, AHarsherFileSystemSaysWhatExt4WouldNotHaveDone) {
  constexpr sim::LossShares kAll = {.lose_all_per_million = 1'000'000,
                                    .lose_entry_per_million = 1'000'000};
  constexpr sim::LossShares kSome = {.lose_write_per_million = 500'000,
                                     .lose_entry_per_million = 500'000};
  constexpr sim::LossShares kData = {.lose_all_per_million = 1'000'000};
  const std::string many = "f = synced('f', b'')\nfor i in range(40): ";
  const std::tuple<std::string, sim::LossShares, std::string> table[] = {
      {"os.write(opened('f'), b'x')", kAll, ""},
      {"os.write(synced('f', b'x'), b'y')", kData, ""},
      {"f = opened('f'); os.fsync(f)", kAll,
       "a change of the name /srv/f was lost after its commit"},
      {"os.write(synced('f', b'x'), b'y'); time.sleep(45)", kAll,
       "/srv/f lost a change that Linux would have"},
      {"synced('f', b'x'); os.write(opened('n'), b'y'); os.rename('n', 'f')", kData,
       "a change of /srv/f was lost, but a later"},
      {many + "opened(f'n{i}')", kSome, "but a later change of the name /srv/n"},
      {many + "os.write(f, b'x')", kSome, "/srv/f has a mixture of writes in one sector"},
      {many + "os.write(f, b'x' * 4096)", kSome, "/srv/f has a hole between appends"}};
  for (const auto& [script, shares, said] : table) {
    DiskOfLinux machine(FileSystemType::posix);
    machine.disk().set_conditions({.at_power_loss = shares});
    machine.run(script, script.ends_with("sleep(45)") ? 50s : 1s);
    machine.after_power_loss("f");
    const std::string found = machine.disk().beyond_ext4().value_or("");
    EXPECT_TRUE(said.empty() ? found.empty() : found.find(said) != std::string::npos)
        << script << ": " << found;
  }
}

TEST_F(Ext4Test, UnorderedNamesAreLostAlthoughTheirDataAges) {
  DiskOfLinux machine(FileSystemType::ext4_with_unordered_names);
  machine.run("os.write(synced('f', b'x'), b'y'); os.fsync(opened('n'))", 60s);
  EXPECT_EQ(machine.after_power_loss("n"), "no file");
  EXPECT_EQ(machine.disk().read_visible("srv/f"), "xy");
}

TEST_F(Ext4Test, RotSurvivesThePowerLossOfADirtyFile) {
  DiskOfLinux machine(FileSystemType::ext4);
  machine.run("os.pwrite(synced('f', b'00'), b'x', 1)");
  ASSERT_TRUE(machine.disk().harm_at(sim::HarmKind::flipped_bits, "srv/f", 0, 1));
  EXPECT_EQ(machine.after_power_loss("f"), "10");
}

}  // namespace
}  // namespace keelson::packaged
