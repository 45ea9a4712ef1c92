#include "scenarios/node/storms/parts/one_storm.h"

#include "scenarios/node/storms/parts/draft.h"

namespace keelson::scenarios {

namespace {

std::function<void(RunContext&)> small_preset(std::vector<Odds> parts) {
  return [parts = std::move(parts)](RunContext& context) {
    run_preset(context, small_storm(), parts);
  };
}

Scenario all_protocols() {
  return {
      .name = "all_protocols",
      .promise =
          "When all protocols meet faults, moves, recoveries and restores, every job "
          "finishes, every copy of a fact agrees, and only the writes that the operator "
          "gave up are lost.",
      .must_reach = {"shape: placement", "shape: two cores", "kv: a shard has moved",
                     "all protocols: an object was copied", "all protocols: objects expired",
                     "all protocols: a transaction was read whole",
                     "all protocols: an index and a stream agreed with their table",
                     "all protocols: an item expired, and an index was filled",
                     "all protocols: a topic's queues had all its messages",
                     "all protocols: dead letters were redriven",
                     "all protocols: the store failed a batch",
                     "all protocols: a wiped machine started with the same flags",
                     "all protocols: a machine joined", "all protocols: some groups were recovered",
                     "all protocols: all groups were recovered",
                     "all protocols: a whole backup was restored",
                     "all protocols: no stray row was stored"},
      .run = small_preset({{"object_jobs"},
                           {"expiry_jobs"},
                           {"item_jobs"},
                           {"table_jobs"},
                           {"topic_jobs"},
                           {"redrive_jobs"},
                           {"small_chunks"},
                           {"stored_rows"},
                           {"wiped_machine", 250},
                           {"joining_machine", 250},
                           {"recovery", 550},
                           {"restore", 200},
                           {"partial_restore", 250},
                           {"shard_moves", 500},
                           {"bulk", 100},
                           {"placement", 450},
                           {"two_cores", 400},
                           {"failed_batches", 650}})};
}

}  // namespace

Scenario one_storm() {
  return {
      .name = "storm",
      .promise =
          "Whichever shape, workloads, faults, damage and operator a seed draws, the node "
          "keeps every promise that those do not weaken.",
      .must_reach = {"stale leader: it was replaced unawares", "outage: it began at any time",
                     "outage: a group was away during shared work"},
      .run =
          [](RunContext& context) { StormDraft(context, small_storm(), wishes_of_storm()).run(); },
      .deck = storm_deck};
}

std::vector<Scenario> small_presets() {
  return {
      all_protocols(),
      {.name = "tours",
       .promise = "Through any node, each operation of the services answers as documented, and a "
                  "refused request changes nothing.",
       .must_reach = {"tours: a whole tour was checked in a storm",
                      "tours: a repeated step was checked", "tours: a write had an unknown outcome",
                      "tours: a malformed write was refused"},
       .run = small_preset({{"tours"}, {"keys", 500}, {"small_chunks", 500}})},
      {.name = "requests",
       .promise = "Through any node, every drawn request gets the answer that a model predicts, "
                  "and a write of unknown outcome takes effect wholly or not at all.",
       .must_reach = {"requests: a write had an unknown outcome",
                      "requests: a read was checked against both outcomes of a write"},
       .run = small_preset(
           {{"requests"}, {"keys", 700}, {"small_chunks", 500}, {"failed_batches", 300}})},
      {.name = "crowds",
       .promise =
           "Large requests and bursts are all served, slow clients delay only themselves, and no "
           "node works for long between two turns of Raft.",
       .must_reach = {"crowds: a request waited for memory", "crowds: bytes waited on the disk",
                      "transport: call waited for its turn"},
       .run = small_preset({{"crowds"}})},
      {.name = "damaged_values",
       .promise = "A large value is served while any disk has a good copy. Otherwise only its "
                  "key fails, and no node stops.",
       .must_reach = {"kv: a value was repaired from a peer", "damage: a value had no good copy",
                      "kv: a snapshot had a lost value"},
       .run = small_preset({{"damaged_values"}, {"one_voter", 250}})},
      {.name = "damaged_pages",
       .promise = "Every row that some disk can read outlasts damaged pages on all nodes, and a "
                  "recovery lists the others.",
       .must_reach = {"recovery: rows were salvaged", "damage: a row had no good copy",
                      "node: a damaged state was given up for a checked one"},
       .run = small_preset({{"damaged_pages"}, {"one_voter", 250}})},
      {.name = "damaged_disks",
       .promise = "No acknowledged write is lost while one good copy exists, whichever files are "
                  "damaged or cannot be read for a while.",
       .must_reach = {"damage: it struck a node that was down"},
       .run = small_preset({{"damage"},
                            {"damaged_values", 350},
                            {"damaged_pages", 300},
                            {"damaged_logs", 500},
                            {"damaged_files", 300},
                            {"passing_errors", 300},
                            {"member_changes", 150},
                            {"placement", 150},
                            {"two_voters", 150},
                            {"ruin", 200},
                            {"one_voter", 250}})}};
}

}  // namespace keelson::scenarios
