// Files of packaged programs: a disk over a folder that no program changes.
#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "sim/disk/sim_disk.h"
#include "sim/kernel/files/visible_paths.h"
#include "tests/net/temporary_directory.h"
#include "tests/sim/kernel/packaged_fixture.h"

namespace keelson::packaged {
namespace {

using namespace std::chrono_literals;

class FilesTest : public PackagedTest {
 protected:
  // Returns the output of a shell script that runs on the machine's disk as it is by now.
  std::string output_of(const std::string& script, Program program = {.path = ""}) {
    program.path = "/bin/sh";
    program.arguments = {"-c", script};
    small_.output.clear();
    small_.exits.clear();
    small_.start(small_.n1, program);
    small_.run_for(10s);
    EXPECT_EQ(small_.exits.size(), 1U);
    for (const posix::Exit& exit : small_.exits) EXPECT_EQ(exit.why, "");
    return small_.output;
  }

  // Starts the script, lets it finish its work, and then takes the machine's power or kills it.
  void interrupt(const std::string& script, bool loses_power) {
    small_.output.clear();
    small_.start(small_.n1, {.path = "/bin/sh", .arguments = {"-c", script + "; sleep 100"}});
    small_.run_for(10s);
    EXPECT_EQ(small_.output, "");
    loses_power ? small_.n1.crash() : small_.n1.kill();
  }

  sim::SimDisk& disk() { return small_.n1.disk(); }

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
  EXPECT_EQ(output_of("cat /proc/sys/kernel/hostname; uname -n; nproc"), "n1\nn1\n1\n");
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

TEST_F(FilesTest, RunHasTheDirectoriesThatPackagesAskFor) {
  const TemporaryDirectory package;
  std::filesystem::create_directories(package.path() + "/etc/tmpfiles.d");
  std::filesystem::create_directories(package.path() + "/etc/systemd/system");
  std::ofstream(package.path() + "/etc/tmpfiles.d/a.conf")
      << "# d /run/no1\nd /var/run/ab/c 0755 a a\nD! /run/de/\nf /run/no2\n";
  std::ofstream(package.path() + "/etc/systemd/system/a.service")
      << "[Service]\nRuntimeDirectory=fg hi/%i\n";
  EXPECT_EQ(output_of("cd /run; for d in ab/c de fg hi no1 no2; do touch $d/x && echo $d; done"
                      " 2> /dev/null",
                      {.path = "", .root = package.path(), .user = "nobody"}),
            "ab/c\nde\nfg\nhi\n");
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

TEST_F(FilesTest, AttributesAndLinksSurviveAPowerLossAndACopyOfTheDisk) {
  interrupt(
      "cd /srv; echo text > a; ln a b; ln -s a link; mkfifo fifo; chown 7:8 a; chmod 640 a;"
      "touch -d @1000 a; rm /etc/passwd; mv /etc/group /etc/moved; sync",
      true);
  const std::string look =
      "cd /srv; stat -c '%h %u:%g %a %Y' b; readlink link; stat -c %F fifo; echo more >> a; cat b;"
      "test -e /etc/passwd || test -e /etc/group || grep -c ^root: /etc/moved";
  const std::string expected = "2 7:8 640 1000\na\nfifo\ntext\nmore\n1\n";
  const sim::DiskContent content = disk().visible_content();
  EXPECT_EQ(output_of(look), expected);
  disk().fill(content);
  EXPECT_EQ(output_of(look), expected);
}

TEST_F(FilesTest, APowerLossUndoesUnsyncedChangesOfTheRootFolder) {
  interrupt("cd /etc; echo lost >> passwd; rm group; echo lost > new; echo x > /srv/other", true);
  EXPECT_EQ(
      output_of("cd /etc; grep -c lost passwd; grep -c ^root: group; ls /srv; ls | grep -x new"),
      "0\n1\n");
}

TEST_F(FilesTest, APowerLossNeverLeavesBothNamesOfARename) {
  interrupt("cd /srv; mkdir a b a/d; touch a/f; sync; mv a/d a/f b; sync b", true);
  EXPECT_EQ(output_of("cd /srv; echo a/* b/*"), "a/* b/d b/f\n");
}

TEST_F(FilesTest, APowerLossNeverTakesBothNamesOfAMovedFile) {
  sim::DiskConditions conditions;
  conditions.rules = {{.path_prefix = "srv/kept/"}};  // A power loss keeps the changes there.
  disk().set_conditions(conditions);
  const std::tuple<std::string, std::string, std::string> table[] = {
      {"a", "mv a/d/f b", "a/d/f"},
      {"a", "mv a/d/f b; sync a/d", "b/f"},
      {"a", "mv a/d b; sync a", "b/d/f"},
      {"a", "ln a/d/f b; rm a/d/f; sync a/d", "b/f"},
      {"a", "mkdir -p b/c/e; mv a/d/f b/c/e; rmdir a/d; sync a", "b/c/e/f"},
      {"kept", "mv kept/d/f b", "b/f"},
      {"kept", "mkdir b/c; mv kept/d b/c; echo lost >> b/c/d/f", "b/c/d/f"},
      {"kept", "rm kept/d/f; echo new > b/f; sync b/f", ""}};
  for (const auto& [from, move, left] : table) {
    disk().wipe();
    interrupt("cd /srv; mkdir -p b " + from + "/d; echo text > " + from + "/d/f; sync; " + move,
              true);
    EXPECT_EQ(output_of("cd /srv; grep -rs . *"), left.empty() ? "" : left + ":text\n") << move;
  }
}

TEST_F(FilesTest, AFileThatComesBackIsNotTakenForANewerOne) {
  interrupt("cd /srv; mkdir a b; echo old > a/f; sync; rm a/f", false);
  interrupt("cd /srv; echo new > b/f; sync b b/f", true);
  EXPECT_EQ(output_of("cat /srv/a/f /srv/b/f"), "old\nnew\n");
}

TEST_F(FilesTest, MappedWritesAreDurableOnlyAfterASync) {
  const auto write = [](const std::string& then) {
    return "printf old > /srv/f; sync; python3 -S -c \"import mmap, time; f = open('/srv/f', "
           "'r+b');"
           "m = mmap.mmap(f.fileno(), 0); m[:] = b'new'; " +
           then + "; time.sleep(100)\"";
  };
  interrupt(write("pass"), false);
  EXPECT_EQ(disk().read_visible("srv/f"), "new");
  interrupt(write("pass"), true);
  EXPECT_EQ(disk().read_visible("srv/f"), "old");
  interrupt(write("m.flush()"), true);
  EXPECT_EQ(disk().read_visible("srv/f"), "new");
}

TEST_F(FilesTest, ARestartEmptiesMemory) {
  EXPECT_EQ(output_of("touch /run/a /var/run/b /dev/shm/c /srv/d; ls /dev/shm"), "c\n");
  EXPECT_EQ(output_of("ls /dev/shm; ls /run; ls /srv"), "lock\nd\n");
}

TEST_F(FilesTest, CallsAreAtomicOnASlowDisk) {
  disk().slow_down(1ms);
  EXPECT_EQ(
      output_of("cd /srv; for i in 1 2 3; do (echo $i >> log; set -C; true > only && echo won)"
                " 2> /dev/null & done; wait; sort log"),
      "won\n1\n2\n3\n");
}

TEST_F(FilesTest, AFailedWriteWritesNothingAndAFullDiskTakesWholePages) {
  const std::string write =
      "dd if=/dev/zero of=/srv/f bs=10000 count=1 2> /dev/null || stat -c %s /srv/f";
  disk().fail_next(sim::DiskOperation::write, 1, "srv/f");
  EXPECT_EQ(output_of(write), "0\n");
  disk().leave_free(5000);
  EXPECT_EQ(output_of(write), "4096\n");
}

TEST_F(FilesTest, TheFilesOfAScenarioAreWrittenOncePerDisk) {
  const Program program{.path = "",
                        .files = {{"/bin/mine", "#!/bin/sh\necho ran\n"},
                                  {"/var/run/app/conf", "memory\n"},
                                  {"/srv/conf", "disk\n"}}};
  const std::string script = "mine; cat /run/app/conf /srv/conf; echo changed > /srv/conf";
  EXPECT_EQ(output_of(script, program), "ran\nmemory\ndisk\n");
  EXPECT_EQ(output_of(script, program), "ran\nmemory\nchanged\n");
  disk().wipe();
  EXPECT_EQ(output_of(script, program), "ran\nmemory\ndisk\n");
}

TEST_F(FilesTest, TheUserOfAProgramCreatesFoldersAnywhereButCannotChangeTheSystem) {
  const Program program{.path = "", .user = "nobody", .working_directory = "/app/new"};
  EXPECT_EQ(output_of("mkdir /data && touch here && stat -c %U /data . here;"
                      "(echo >> /etc/passwd) 2> /dev/null || echo denied",
                      program),
            "nobody\nnobody\nnobody\ndenied\n");
}

TEST_F(FilesTest, TemporaryFilesOfThisComputerAreHiddenUnlessTheyAreNamed) {
  const TemporaryDirectory folder;
  if (!VisiblePaths::is_in_changing_place(folder.path())) return;  // TMPDIR may be anywhere.
  std::ofstream(folder.path() + "/file") << "real\n";
  const std::string unnamed = "cat /\"" + folder.path().substr(1) + "\"/file 2> /dev/null";
  EXPECT_EQ(output_of("find /tmp /var/tmp /var/log /var/lib /srv -mindepth 1; " + unnamed), "");
  EXPECT_EQ(output_of("ls -A /tmp; cat " + folder.path() + "/file"), "real\n");
  EXPECT_EQ(output_of(unnamed, {.path = "", .visible_paths = {folder.path()}}), "real\n");
}

TEST(VisiblePathsTest, ShowsWhatIsNamedAndTheEmptyFoldersOfServices) {
  const VisiblePaths paths(
      {.path = "/run/mine/server",
       .arguments = {"--conf=/var/tmp/a/conf", "--log", "/var/log/app/log", "-D",
                     "/var/lib/db/1/main",
                     "rm -r /var/tmp/own; cd /var/tmp/own; cat /var/tmp/input"}});
  const std::tuple<const char*, mode_t, bool> table[] = {
      {"/run/mine/server", S_IFREG, true},   {"/run/other.pid", S_IFREG, false},
      {"/var/tmp/a/sibling", S_IFREG, true}, {"/var/tmp/ab", S_IFDIR, false},
      {"/var/tmp/input", S_IFREG, true},     {"/var/tmp/own", S_IFDIR, false},
      {"/var/log/app", S_IFDIR, true},       {"/var/log/app/log", S_IFREG, false},
      {"/var/lib/db/1", S_IFDIR, true},      {"/var/lib/db/1/main/data", S_IFREG, true},
      {"/var/lib/db/2", S_IFDIR, false},     {"/usr/bin/ls", S_IFREG, true}};
  for (const auto& [path, type, is_visible] : table) {
    EXPECT_EQ(paths.is_visible(path, type), is_visible) << path;
  }
}

TEST(VisiblePathsTest, HidesSrvAndDataDirectoriesExceptWhatIsNamedInThem) {
  const VisiblePaths paths({.path = "/opt/app/server",
                            .arguments = {"--dir=/srv/db", "--www=/srv/www", "/opt/app/data/seed"},
                            .visible_paths = {"/opt/app"},
                            .data_directories = {"/srv/db", "/opt/app/data"}});
  const std::tuple<const char*, mode_t, bool> table[] = {{"/srv", S_IFDIR, true},
                                                         {"/srv/other", S_IFDIR, false},
                                                         {"/srv/www/index", S_IFREG, true},
                                                         {"/srv/db/log", S_IFREG, false},
                                                         {"/opt/app/data", S_IFDIR, true},
                                                         {"/opt/app/data/log", S_IFREG, false},
                                                         {"/opt/app/data/seed", S_IFREG, true},
                                                         {"/opt/app/conf", S_IFREG, true}};
  for (const auto& [path, type, is_visible] : table) {
    EXPECT_EQ(paths.is_visible(path, type), is_visible) << path;
  }
  for (const char* hidden : {"/srv", "/srv/db", "/opt/app/data"}) {
    EXPECT_FALSE(paths.is_listed(hidden)) << hidden;
  }
  EXPECT_TRUE(paths.is_listed("/srv/www"));
}

}  // namespace
}  // namespace keelson::packaged
