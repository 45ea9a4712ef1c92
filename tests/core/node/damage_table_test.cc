// Takes each structure of a data directory through each kind of harm: on the only node, on one of
// three, on all three, in a checkpoint, and while a node lags or is down.
// core/storage/data-directory.md has the list.
#include "core/base/packed.h"
#include "tests/core/node/damage_fixture.h"
#include "tests/support/campaign.h"

namespace keelson::scenarios {
namespace {

enum class InjuryKind : std::uint8_t { wrong_bit, bad_sector, missing_file, passing_error };

// A lagging node is behind the logs of the others, and one that is down stays so.
enum class Third : std::uint8_t { runs, lags, is_down };

struct StoredStructure {
  const char* name;
  // The place differs from node to node, if the structure has more than one.
  std::function<GoodCopies::Place(DamageBench&, std::size_t node)> find;
};

void PrintTo(const StoredStructure& structure, std::ostream* out) {  // NOLINT: GoogleTest names it.
  *out << structure.name;
}

auto in_file(const std::string& path, std::uint64_t offset) {
  return [=](DamageBench&, std::size_t node) { return GoodCopies::Place{path, offset + node}; };
}

auto in_page(std::uint64_t number) {
  return in_file(DamageBench::kDatabase, (number - 1) * DamageBench::kPage + 200);
}

auto in_leaf(char kind) {
  return [=](DamageBench& bench, std::size_t node) {
    const std::string name = fmt::format("small-{:02}", 30 * node - 15);
    return GoodCopies::Place{DamageBench::kDatabase, bench.page_with(node, name, kind) + 3000};
  };
}

auto in_object(const std::string& prefix, std::size_t step, const char* files) {
  return [=](DamageBench& bench, std::size_t node) {
    return bench.place_of(node, fmt::format("{}-{:02}", prefix, step * (node - 1)), files);
  };
}

GoodCopies::Place in_entry(DamageBench& bench, std::size_t node) {
  return in_object("logged", 15, "wal/0")(bench, node);
}

auto in_segment(std::uint64_t offset) {
  return [=](DamageBench& bench, std::size_t node) {
    return GoodCopies::Place{in_entry(bench, node).path, offset};
  };
}

GoodCopies::Place in_outline(DamageBench& bench, std::size_t node) {
  return {fmt::format("copies/{}.outline", in_entry(bench, node).path.substr(4, 8)), 100};
}

GoodCopies::Place in_last_batch(DamageBench& bench, std::size_t node) {
  const auto files = bench.cluster.disk(node).visible_content().files;
  const auto& [path, bytes] = *std::prev(files.lower_bound("wal/1"));
  return {path, bytes.find_last_not_of('\0')};
}

std::vector<StoredStructure> all_structures() {
  return {{"identity", in_file("IDENTITY", 30)},
          {"shape", in_file("SHAPE", 20)},
          {"copy_of_identity", in_file("copies/IDENTITY", 30)},
          {"outline", in_outline},
          {"segment_header", in_segment(20)},
          {"batch_header", in_segment(45)},
          {"vote", in_segment(94)},
          {"entry", in_entry},
          {"large_entry", in_object("logged-large", 4, "wal/0")},
          {"end_of_log", in_last_batch},
          {"large_value", in_object("large", 5, "wal/kept-")},
          {"schema", in_page(1)},
          {"pointer_map", in_page(2)},
          {"groups", in_page(3)},
          {"root_of_rows", in_page(4)},
          {"root_of_index", in_page(5)},
          {"tokens", in_page(6)},
          {"staging", in_page(7)},
          {"garbage", in_page(8)},
          {"references", in_page(9)},
          {"copy_of_groups", in_page(10)},
          {"leaf_of_rows", in_leaf(13)},
          {"leaf_of_index", in_leaf(10)},
          {"sqlite_wal_header", in_file("state/state.db-wal", 16)},
          {"sqlite_wal_frame", in_file("state/state.db-wal", 5000)},
          {"first_mark", in_file("state/DURABLE", 20)},
          {"second_mark", in_file("state/DURABLE", (64 << 10) + 20)},
          {"last_checkpoint", in_file("state/CHECKPOINT", 20)},
          {"marks", in_file("MARKS", 40)},
          {"first_checksums", in_file("state/PAGES.0", 8)},
          {"second_checksums", in_file("state/PAGES.1", 8)}};
}

class DamageTrial : public DamageBench {
 public:
  explicit DamageTrial(std::size_t nodes, Third third = Third::runs)
      : DamageBench(nodes), third_(third) {
    put_many("large", 11, 1504);
    for (const char* const name : {"logged-00", "logged-15", "logged-30", "deleted"})
      cluster.put(name, 400);
    cluster.compact();
    if (third != Third::runs) cluster.nodes().machine(3).crash();
    put_many("small", 90, 400);
    settle();
    put_many("logged-large", 9, 1504);
    put_many("logged", 45, 400);
    cluster.remove("deleted");
  }

  // Returns the disk of n1 before each write of a checkpoint.
  std::vector<sim::DiskContent> run_checkpoint() {
    std::vector<sim::DiskContent> steps;
    world.run_for(std::chrono::milliseconds(300));
    cluster.disk(1).lose_writes([&](const std::string& path, std::uint64_t) {
      if (path == kDatabase || (!steps.empty() && path.starts_with("state/"))) {
        steps.push_back(cluster.disk(1).visible_content());
      }
      return false;
    });
    cluster.on(1, [](Env&, Node& node) { CHECK(node.state().make_durable()); });
    cluster.disk(1).lose_writes({});
    return steps;
  }

  void injure(std::size_t node, const StoredStructure& structure, InjuryKind injury) {
    const auto [path, at] = structure.find(*this, node);
    sim::SimDisk& disk = cluster.disk(node);
    if (injury == InjuryKind::passing_error) {
      return disk.set_conditions(
          {.rules = {{.path_prefix = path, .read_error_per_million = 1'000'000}}});
    }
    if (injury == InjuryKind::missing_file) {
      sim::DiskContent left = disk.visible_content();
      ASSERT_EQ(left.files.erase(path), 1U);
      return disk.fill(left);
    }
    harm(node, {path, at}, injury, path == kDatabase ? kPage : 512);
    // The -wal file may have the page, too, and would hide the damage.
    const Bytes frames = path == kDatabase ? content(node, path + "-wal") : Bytes();
    for (std::size_t frame = 32; frame + kPage < frames.size(); frame += 24 + kPage) {
      if (frames.compare(frame + 8, 8, frames, 16, 8) != 0) break;  // Its salt is outdated.
      if (read_number<std::uint32_t>(BytesView(frames).substr(frame)) != at / kPage + 1) continue;
      harm(node, {path + "-wal", frame + 24}, InjuryKind::wrong_bit, 1);
    }
  }

  // Returns the objects that some disk has, together with what names them.
  std::set<std::string> owed() {
    std::set<std::string> names;
    for (std::size_t node = 1; node <= (third_ == Third::runs ? size() : 2); ++node) {
      const GoodCopies copies(cluster.disk(node));
      if (content(node, kDatabase).empty()) continue;
      for (const auto& [name, body] : cluster.objects()) {
        if (has_copy(node, copies, name, body)) names.insert(name);
      }
    }
    return names;
  }

  // Returns true if the operator had to do anything.
  bool needs_operator() {
    run_nodes(1);
    for (std::size_t node = 1; node <= size(); ++node) cluster.disk(node).heal();
    const bool is_down = third_ == Third::is_down;
    bool has_acted = false;
    for (int tries = 0; tries < 5; ++tries) {
      if (is_down) run_nodes(4);
      if (!is_down && heals(has_acted ? 6 : 30)) return has_acted;
      if (!follow_advice() && is_down) return has_acted;
      has_acted = true;
    }
    ADD_FAILURE() << "the advice does not help: " << overview();
    return true;
  }

  // A listing has every object, or says that it has not.
  void check_listing() {
    const HttpResponse listing = cluster.ask({.target = "/data"});
    if (listing.body.find("<IsTruncated>true") != Bytes::npos) return;
    for (const std::string& name : all_objects()) {
      EXPECT_TRUE(listing.status != 200 || listing.body.find(">" + name + "<") != Bytes::npos)
          << name;
    }
  }

 private:
  void run_nodes(int seconds) {
    for (std::size_t node = 1; node <= (third_ == Third::is_down ? 2 : size()); ++node) {
      sim::Machine& machine = cluster.nodes().machine(node);
      if (!machine.is_running()) machine.restart();
    }
    world.run_for(std::chrono::seconds(seconds));
  }

  void harm(std::size_t node, const GoodCopies::Place& at, InjuryKind injury,
            std::uint64_t sector) {
    using Kind = sim::HarmKind;
    sim::SimDisk& disk = cluster.disk(node);
    EXPECT_TRUE(
        injury == InjuryKind::wrong_bit
            ? disk.harm_at(Kind::flipped_bits, at.path, at.offset, 1)
            : disk.harm_at(Kind::unreadable_sector, at.path, at.offset / sector * sector, sector));
  }

  bool has_copy(std::size_t node, const GoodCopies& copies, const std::string& name,
                const Bytes& body) {
    // An entry has keys and conditions around its value.
    constexpr std::size_t kAround = 400;
    const bool is_logged = name.starts_with("logged");
    const std::vector<sim::DiskHarm> harms = cluster.disk(node).harms();
    return std::ranges::any_of(copies.of(body, ""), [&](const GoodCopies::Place& place) {
      if (!is_logged) return body.size() > 1000 || place.path == kDatabase;
      return std::ranges::none_of(harms, [&](const sim::DiskHarm& harm) {
        return harm.path == place.path && harm.length > 1 &&
               harm.offset < place.offset + body.size() + kAround &&
               place.offset < harm.offset + harm.length + kAround;
      });
    });
  }

  const Third third_;
};

class DamageTableTest : public testing::TestWithParam<StoredStructure> {
 protected:
  static constexpr std::array kInjuries{InjuryKind::wrong_bit, InjuryKind::bad_sector,
                                        InjuryKind::missing_file, InjuryKind::passing_error};

  static void run(std::size_t nodes, std::size_t harmed, Third third = Third::runs) {
    const std::uint64_t period = nodes == 1 ? 1 : 4;
    CaseSample sample(third == Third::runs ? period : 8, hash64(GetParam().name) + harmed);
    for (const InjuryKind injury : kInjuries) {
      // Then only an outdated replica has a state, and the advice says that writes are lost.
      const bool leaves_no_state = injury == InjuryKind::missing_file && third == Third::lags;
      if (sample.skips_next()) continue;
      SCOPED_TRACE(testing::Message() << "injury " << static_cast<int>(injury));
      DamageTrial trial(nodes, third);
      trial.stop();
      for (std::size_t node = 1; node <= harmed; ++node) trial.injure(node, GetParam(), injury);
      if (leaves_no_state && trial.owed().empty()) continue;
      const bool is_end_lost =
          GetParam().name == std::string_view("end_of_log") &&
          (injury == InjuryKind::bad_sector || injury == InjuryKind::missing_file);
      judge(trial, nodes > 1 && third != Third::is_down && (harmed == 1 || !is_end_lost));
    }
  }

  static void judge(DamageTrial& trial, bool repairs_itself) {
    const std::set<std::string> owed = trial.owed();
    const bool needs_operator = trial.needs_operator();
    EXPECT_FALSE(needs_operator && repairs_itself && owed == trial.all_objects());
    trial.cluster.read_all(owed, owed.empty() ? "NoSuchBucket" : DamageBench::kLost);
    trial.check_listing();
    EXPECT_NE(trial.status_of("deleted"), 200);
    if (!owed.empty()) trial.cluster.put("afterwards", 400);
  }
};

TEST_P(DamageTableTest, OnTheOnlyNode) {
  run(1, 1);
}

TEST_P(DamageTableTest, OnOneOfThree) {
  run(3, 1);
}

TEST_P(DamageTableTest, OnAllThree) {
  run(3, 3);
}

TEST_P(DamageTableTest, OnTwoWhileTheThirdLags) {
  run(3, 2, Third::lags);
}

TEST_P(DamageTableTest, OnOneWhileAnotherIsDown) {
  run(3, 1, Third::is_down);
}

TEST_P(DamageTableTest, AtEachStepOfACheckpoint) {
  const std::size_t steps = DamageTrial(1).run_checkpoint().size();
  ASSERT_GT(steps, 10U);
  const bool is_needed = std::string_view(GetParam().name).starts_with("sqlite_wal");
  CaseSample sample(is_needed ? 7 : 89, hash64(GetParam().name));
  for (std::size_t step = 0; step < steps; ++step) {
    for (const InjuryKind injury : kInjuries) {
      if (sample.skips_next()) continue;
      SCOPED_TRACE(testing::Message()
                   << "step " << step << ", injury " << static_cast<int>(injury));
      DamageTrial trial(1);
      const sim::DiskContent left = trial.run_checkpoint().at(step);
      trial.stop();
      trial.cluster.disk(1).fill(left);
      trial.injure(1, GetParam(), injury);
      judge(trial, /*repairs_itself=*/false);
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Each, DamageTableTest, testing::ValuesIn(all_structures()),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace keelson::scenarios
