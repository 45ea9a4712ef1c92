// Tested by tests/tools/test_former_storms.py.
#include "scenarios/node/storms/parts/rules_of_0_10.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace keelson::scenarios::rules_of_0_10 {

namespace {

// Each part of one list excludes each other part of the other list.
struct PartsApart {
  std::string_view weakening;
  std::string_view needing;
};

// The shapes are missing here, because they will always exclude each other.
constexpr PartsApart kExclusions[] = {
    {"cluster_images few_voters one_voter two_voters",
     "wrong_row wiped_machine recovery restore partial_restore restored_image wrong_clocks "
     "s3_permissions s3_locks s3_expiry"},
    {"placement two_cores", "wrong_row fresh_damage cluster_images member_changes"},
    {"cluster_images member_changes",
     "wrong_row fresh_damage joining_machine recovery restore partial_restore restored_image "
     "cluster_images wrong_clocks s3_permissions s3_locks s3_expiry admin"},
    {"shard_moves", "wrong_row fresh_damage sqs_standard sqs_fifo"},
    {"tours admin", "fresh_damage"},
    {"passing_days",
     "damage wrong_clocks tours requests keys s3_versions s3_full s3_events dynamodb_item "
     "dynamodb_bank dynamodb_append dynamodb_expiry sqs_standard sqs_fifo topics admin "
     "object_jobs expiry_jobs item_jobs table_jobs topic_jobs redrive_jobs stored_rows"},
    {"late_replies", "s3_permissions"},
    {"small_chunks", "crowds"},
    {"full_listener", "crowds tours requests admin"},
    {"damage recovery restore partial_restore restored_image cluster_images",
     "damage recovery restore partial_restore restored_image cluster_images copied_machine "
     "growth_orders"},
    {"damage", "stored_rows"},
    {"damaged_pages damaged_files cluster_images",
     "tours requests streams s3_events sqs_standard sqs_fifo topics admin"},
    {"recovery restore partial_restore lost_logs ruin", "wrong_clocks"},
    {"wrong_clocks", "tours requests keys s3_permissions s3_locks s3_expiry admin"},
    {"mixed_versions", "damage restored_image cluster_images wrong_clocks lost_logs ruin"},
};

bool is_in_list(std::string_view part, std::string_view list) {
  return fmt::format(" {} ", list).contains(fmt::format(" {} ", part));
}

}  // namespace

bool exclude_each_other(std::string_view one, std::string_view other) {
  return std::ranges::any_of(kExclusions, [&](const PartsApart& row) {
    return (is_in_list(one, row.weakening) && is_in_list(other, row.needing)) ||
           (is_in_list(other, row.weakening) && is_in_list(one, row.needing));
  });
}

bool needs_fault_budget(std::string_view part) {
  return is_in_list(part,
                    "damage recovery restore partial_restore restored_image cluster_images "
                    "copied_machine growth_orders");
}

}  // namespace keelson::scenarios::rules_of_0_10
