// Files of packaged programs: a disk over a folder that no program changes.
#include <filesystem>
#include <fstream>

#include "tests/net/temporary_directory.h"
#include "tests/sim/kernel/packaged_fixture.h"

namespace keelson::packaged {
namespace {

using namespace std::chrono_literals;

class FilesTest : public PackagedTest {
 protected:
  // What a shell script writes, on the machine's disk as it is by now.
  std::string output_of(const std::string& script) {
    small_.output.clear();
    small_.exits.clear();
    small_.start(small_.n1, {.path = "/bin/sh", .arguments = {"-c", script}});
    small_.run_for(10s);
    EXPECT_EQ(small_.exits.size(), 1U);
    for (const posix::Exit& exit : small_.exits) EXPECT_EQ(exit.why, "");
    return small_.output;
  }

  SmallWorld small_{1};
};

TEST_F(FilesTest, WhatIsWrittenHidesTheFolderAndStays) {
  EXPECT_EQ(output_of("echo mine > /etc/motd; cat /etc/motd"), "mine\n");
  EXPECT_EQ(output_of("cat /etc/motd"), "mine\n") << "the machine keeps its disk";
  EXPECT_EQ(output_of("echo more >> /etc/motd; cat /etc/motd"), "mine\nmore\n");
}

TEST_F(FilesTest, WhatIsRemovedIsGone) {
  EXPECT_EQ(output_of("test -e /etc/passwd && rm /etc/passwd; test -e /etc/passwd || echo gone"),
            "gone\n");
  EXPECT_EQ(output_of("test -e /etc/passwd || echo gone"), "gone\n");
  EXPECT_TRUE(std::filesystem::exists("/etc/passwd")) << "on this computer nothing changes";
}

TEST_F(FilesTest, DirectoriesHaveBoth) {
  EXPECT_EQ(output_of("mkdir /srv/data; cd /srv/data; echo a > one; mv one two; ls; pwd"),
            "two\n/srv/data\n");
  EXPECT_EQ(output_of("rm /srv/data/two; rmdir /srv/data; ls /srv | wc -l"), "0\n");
}

TEST_F(FilesTest, TheMachineIsMadeUp) {
  EXPECT_EQ(output_of("cat /proc/sys/kernel/hostname; uname -n; ls /proc | wc -l; nproc"),
            "n1\nn1\n0\n1\n");
  EXPECT_EQ(output_of("cat /etc/hosts"), "127.0.0.1 localhost\n10.0.0.1 n1\n10.0.0.2 n2\n");
}

TEST_F(FilesTest, AnUnpackedPackageIsCompletedByThisComputer) {
  const TemporaryDirectory package;
  std::filesystem::create_directories(package.path() + "/etc");
  std::ofstream(package.path() + "/etc/motd") << "packaged\n";
  const std::string script = "cat /etc/motd; test -e /etc/passwd && echo more; echo x > /etc/new";
  small_.start(small_.n1, {.path = "/bin/sh", .arguments = {"-c", script}, .root = package.path()});
  small_.run_for(1s);
  EXPECT_EQ(small_.output, "packaged\nmore\n");
  EXPECT_FALSE(std::filesystem::exists(package.path() + "/etc/new"));
}

TEST_F(FilesTest, AnUnpackedImageHasItsOwnLoaderAndNothingElse) {
  const TemporaryDirectory image;
  for (const std::string file :
       {"/lib64/ld-linux-x86-64.so.2", "/lib/x86_64-linux-gnu/libc.so.6", "/bin/sh", "/bin/cat"}) {
    const std::filesystem::path copy = image.path() + file;
    std::filesystem::create_directories(copy.parent_path());
    std::filesystem::copy_file(file, copy);
  }
  const std::string script = "cat /proc/sys/kernel/hostname; test -e /etc/passwd || echo alone";
  small_.start(small_.n1, {.path = "/bin/sh", .arguments = {"-c", script}, .root = image.path()});
  small_.run_for(1s);
  EXPECT_EQ(small_.output, "n1\nalone\n");
}

TEST_F(FilesTest, ALossOfPowerTakesWhatIsNotSynced) {
  const Program ordinary = {.path = posix::beside_this_program("ordinary"), .arguments = {"files"}};
  small_.start(small_.n1, ordinary);
  small_.run_for(1s);
  small_.n1.crash();
  small_.n1.restart();
  small_.run_for(1s);
  small_.n1.kill();
  small_.n1.restart();
  small_.run_for(1s);
  EXPECT_TRUE(small_.exits.empty());
  EXPECT_EQ(small_.output, "0 octets\n6 octets\n23 octets\n");
}

}  // namespace
}  // namespace keelson::packaged
