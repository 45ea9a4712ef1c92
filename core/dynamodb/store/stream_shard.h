// StreamShard: the changes of one partition of a table, in the order of their versions.
//
//   key = stream_prefix() …       table_keys.h
//         … 'c' id                the change, as a record
//         … 'n'                   the bounds: the last number given, and the last one trimmed
//         … 'o' id                a change that has no number yet: its size
//         … 's' number            a numbered change: its size and id
//   id  = time (8 octets) nonce (7) position in the transaction (1)
//
// The batch that writes an item also writes 'c' and 'o', so a record exists exactly if its change
// does. Writers share no row and never conflict because of the stream. The version of a batch is
// known only after its commit, so readers and the janitor give the numbers:
//
//   1. Read 'n'. The answer brings the time of the group's leader; call that time T.
//   2. Scan the 'o' rows whose `time` is at most T. The scan waits for transactions that are
//      prepared in this range. New transactions write beyond T, so they cannot keep it waiting.
//   3. Sort the rows whose version is at most T. In one batch, replace them by 's' rows and write
//      'n', on condition that 'n' is unchanged.
//   4. Repeat until every row that the first complete scan found has its number.
//
// `time` is Store::now() when the batch is made, so it is never after the batch's version. A change
// that the scan missed is therefore after T, or later in the log than all that the scan saw. So 's'
// grows only at its end, and no reader skips a record.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/dynamodb/store/table.h"
#include "core/dynamodb/store/table_store.h"

namespace keelson::api::dynamodb {

// One record of a stream: its sequence number, its stored form and its JSON.
//
//   record = event is_expiry size keys old new      event, is_expiry: one octet each; size: u32
//   keys, old, new = length (u32) item              item_record.h; length 0 means no image

struct SequenceNumber {
  std::uint64_t version = 0;   // The version of the write in the store.
  std::uint32_t position = 0;  // The last two digits are the action's position in its transaction.

  auto operator<=>(const SequenceNumber&) const = default;

  // Returns 25 digits: "1", the version (20) and the position (4).
  std::string to_string() const;
  static std::optional<SequenceNumber> parse(std::string_view text);
};

struct EncodedChange {
  Bytes record;
  std::uint32_t size = 0;  // SizeBytes: the keys and the images.
};

// An empty item does not exist. REQUIRES: before != after.
EncodedChange encode_change(Stream::View view, const Item& key, const Item& before,
                            const Item& after, bool is_expiry);

struct StreamRecord {
  SequenceNumber number;
  Bytes id;
  Bytes record = {};  // The result of encode_change().
};

// Appends the JSON object that GetRecords returns. Errors: corrupt.
Result<void> append_json(std::string& out, const StreamRecord& record, Stream::View view,
                         std::string_view region);

inline constexpr char kChangeRow = 'c';
inline constexpr char kBoundsRow = 'n';
inline constexpr char kUnnumberedRow = 'o';
inline constexpr char kNumberedRow = 's';

// Returns the beginning of the ids of one batch's changes.
Bytes new_change_id(TableStore& store);

class StreamShard {
 public:
  struct Bounds {
    SequenceNumber last;     // The shard's first number, until a record has one.
    SequenceNumber trimmed;  // Records up to this number are gone.
    std::uint64_t row_version = 0;
  };
  struct Page {
    std::vector<StreamRecord> records;
    SequenceNumber end;                     // The next page begins after this number.
    std::vector<SequenceNumber> lost = {};  // It has passed these, on an operator's word.
  };

  // `store` outlives this object. REQUIRES: table.stream is set.
  StreamShard(TableStore& store, const Table& table, std::uint32_t partition);

  // --- parts of other batches ---

  kv::Mutation creation() const { return write_bounds({first_, first_}); }
  // REQUIRES: the stream is closed, and all its records are trimmed.
  kv::Mutation removal() const;
  // `batch_id` comes from new_change_id().
  void append_change(BytesView batch_id, std::size_t position, EncodedChange change,
                     std::vector<kv::Mutation>& mutations) const;

  // --- These suspend. Errors: those of the store; ResourceNotFoundException after removal(). ---

  // Numbers every change that was committed before the call.
  Outcome<void> number_changes(Deadline deadline);
  Outcome<Bounds> read_bounds(Deadline deadline);
  // Returns up to `limit` numbered records and 1 MB, but at least one record if there is any.
  // Without `after` it begins at the oldest. Errors: TrimmedDataAccessException, too.
  Outcome<Page> read(std::optional<SequenceNumber> after, std::size_t limit, Deadline deadline);
  // Removes the numbered records whose versions are before that time.
  Outcome<void> trim(kv::Timestamp before, Deadline deadline);

 private:
  struct Unnumbered {
    std::vector<kv::ScannedRow> ready;  // Rows up to `complete_to`, in the order of their versions.
    std::uint64_t complete_to = 0;      // The scan has covered the keys up to this time.
    std::uint64_t newest = 0;           // The greatest version found, ready or not.
  };

  Outcome<Unnumbered> scan_unnumbered(std::uint64_t until, Deadline deadline);
  Outcome<bool> give_numbers(const std::vector<kv::ScannedRow>& rows, Bounds& bounds,
                             Deadline deadline);
  Outcome<std::vector<StreamRecord>> scan_numbered(SequenceNumber from, SequenceNumber to,
                                                   std::size_t limit, std::size_t bytes_max,
                                                   Deadline deadline);
  Outcome<Page> fill(Page page, std::vector<StreamRecord> records, TableStore::Values changes,
                     Deadline deadline);
  Outcome<bool> commit(std::vector<kv::Mutation> mutations, const Bounds& bounds,
                       Deadline deadline);
  kv::Mutation write_bounds(const Bounds& bounds) const;
  Bytes numbered_key(SequenceNumber number) const;

  TableStore& store_;
  const Bytes prefix_;
  const SequenceNumber first_;
};

// The refusal for a reader whose next record is gone.
Refusal trimmed_data();

}  // namespace keelson::api::dynamodb
