// The functions that the rows of part_table.cc name, by the file that has them.
#pragma once

#include "scenarios/node/storms/parts/draft.h"

namespace keelson::scenarios {

// shapes.cc
void add_one_voter(StormDraft& draft);
void add_two_voters(StormDraft& draft);
void add_four_voters(StormDraft& draft);
void add_five_voters(StormDraft& draft);
void add_placement(StormDraft& draft);
void add_two_cores(StormDraft& draft);
void add_three_groups(StormDraft& draft);
void add_many_groups(StormDraft& draft);
void add_shared_port(StormDraft& draft);
void add_keys(StormDraft& draft);
void add_mixed_versions(StormDraft& draft);
void add_small_chunks(StormDraft& draft);
void add_changing_settings(StormDraft& draft);
void add_small_knobs(StormDraft& draft);
void add_failed_batches(StormDraft& draft);

// operators.cc
void add_member_changes(StormDraft& draft);
void add_few_voters(StormDraft& draft);
void add_transfers(StormDraft& draft);
void add_shard_moves(StormDraft& draft);
void add_wiped_machine(StormDraft& draft);
void add_joining_machine(StormDraft& draft);
void add_drain(StormDraft& draft);

// growth_orders.cc
void add_growth_orders(StormDraft& draft);

// replaced_leader.cc
void add_replaced_leader(StormDraft& draft);
void add_late_replies(StormDraft& draft);

// false_refusals.cc
void add_false_refusals(StormDraft& draft);

// secrets.cc
void add_new_peer_secret(StormDraft& draft);
void add_lost_keys(StormDraft& draft);

// outage.cc
void add_outage(StormDraft& draft);

// crowds.cc
void add_crowds(StormDraft& draft);

// full_listener.cc
void add_full_listener(StormDraft& draft);

// fresh_damage.cc
void add_fresh_damage(StormDraft& draft);

// wrong_row.cc
void add_wrong_row(StormDraft& draft);

// disaster.cc
void add_disaster(StormDraft& draft);

// damage.cc
void add_damage(StormDraft& draft);

// ruin.cc
void add_ruin(StormDraft& draft);

// wrong_clocks.cc
void add_wrong_clocks(StormDraft& draft);

// restored_image.cc
void add_restored_image(StormDraft& draft);
void add_cluster_images(StormDraft& draft);

// copied_machine.cc
void add_copied_machine(StormDraft& draft);

// stored_rows_check.cc
void add_stored_rows(StormDraft& draft);

// workload_parts.cc
void add_cycle(StormDraft& draft);
void add_appends(StormDraft& draft);
void add_bulk(StormDraft& draft);
void add_s3_full(StormDraft& draft);
void add_s3_versions(StormDraft& draft);
void add_s3_locks(StormDraft& draft);
void add_s3_expiry(StormDraft& draft);
void add_s3_permissions(StormDraft& draft);
void add_s3_events(StormDraft& draft);
void add_dynamodb_item(StormDraft& draft);
void add_dynamodb_bank(StormDraft& draft);
void add_dynamodb_append(StormDraft& draft);
void add_dynamodb_index(StormDraft& draft);
void add_dynamodb_expiry(StormDraft& draft);
void add_streams(StormDraft& draft);
void add_sqs_standard(StormDraft& draft);
void add_sqs_fifo(StormDraft& draft);
void add_topics(StormDraft& draft);
void add_tours(StormDraft& draft);
void add_requests(StormDraft& draft);
void add_admin(StormDraft& draft);
void add_object_jobs(StormDraft& draft);
void add_expiry_jobs(StormDraft& draft);
void add_item_jobs(StormDraft& draft);
void add_table_jobs(StormDraft& draft);
void add_topic_jobs(StormDraft& draft);
void add_redrive_jobs(StormDraft& draft);

}  // namespace keelson::scenarios
