// Tested by tests/net/recorder/recorder_test.cc and tests/real/server/recorder_test.py.
#include "net/recorder/recorder.h"

#include <fmt/format.h>

#include <utility>

namespace keelson::recorder {

Result<std::unique_ptr<Recorder>> Recorder::open(Env& world, Options options) {
  TRY(auto file, RecordingFile::create(options.shelf));
  return std::unique_ptr<Recorder>(new Recorder(world, std::move(options), std::move(file)));
}

Recorder::Recorder(Env& world, Options options, std::unique_ptr<RecordingFile> file)
    : Tape(Way::records, world.scheduler),
      file_(std::move(file)),
      world_(world),
      options_(std::move(options)),
      taped_(*this, {.clock = world.clock,
                     .scheduler = world.scheduler,
                     .log = world.log,
                     .marks = world.marks,
                     .process = world.process,
                     .network = &world.network,
                     .disk = &world.disk,
                     .random = &world.random,
                     .workers = &world.workers}) {
  wind_to(file_->entries(), file_->written());
  Bytes build = options_.build;
  Bytes about = options_.about;
  keep(build);
  keep(about);
  publish();
  world_.log.event("recorder", "records to " + file_->path());
}

void Recorder::begin_turn() {
  ++turn_;
  put_turn();
  tell_all();
  for (std::uint64_t connection : std::exchange(broken_, {})) {
    put(Entry::broke);
    keep(connection);
    publish();
    call_on_break(connection);
  }
}

void Recorder::put_turn() {
  const Instant now = world_.clock.now();
  const std::int64_t wall_ms = world_.clock.wall_ms();
  auto passed = static_cast<std::uint64_t>((now - now_).count());
  // Either way, small numbers take one octet.
  const std::int64_t step = wall_ms - wall_ms_;
  auto wall_step = static_cast<std::uint64_t>(step) << 1 ^ static_cast<std::uint64_t>(step >> 63);
  now_ = now;
  wall_ms_ = wall_ms;
  put(Entry::turn);
  keep(passed);
  keep(wall_step);
  publish();
}

void Recorder::tell_all() {
  for (Bytes& text : std::exchange(to_tell_, {})) {
    put(Entry::told);
    keep(text);
    publish();
    options_.on_told(text);
  }
}

bool Recorder::asks_to_stop() {
  Event& stop = env().stop_requested;
  if (stop.is_set() || (!world_.stop_requested.is_set() && !wants_next_file())) return false;
  put(Entry::stop);
  publish();
  stop.set();
  return true;
}

bool Recorder::wants_next_file() {
  constexpr Duration kBetweenQuestions = std::chrono::seconds(1);
  const std::size_t room = used() + left();
  // Nodes that have had the same load since the same hour should not start anew in the same second.
  const std::size_t sixteenths = 2 + hash64(options_.shelf.node) % 5;
  const bool is_nearly_full = is_over() || left() < room / 16 * sixteenths;
  // A start that fills half a file would be followed by the next one soon.
  if (!is_nearly_full || used_by_start_ > room / 2 || now_ < next_question_) return false;
  next_question_ = now_ + kBetweenQuestions;
  if (!options_.may_stop || !options_.may_stop()) return false;
  world_.log.event("recorder", "the file is full: the node starts anew, and with it the next one");
  is_to_start_anew_ = true;
  return true;
}

bool Recorder::go_on() {
  if (asks_to_stop()) return true;
  if (answered_.empty()) return false;
  put(Entry::let_go);
  std::uint64_t count = answered_.size();
  keep(count);
  for (Held* const held : answered_) {
    std::uint64_t back = calls_ - held->call();
    keep(back);
    let_go(*held);
  }
  publish();
  answered_.clear();
  return true;
}

void Recorder::end_turn() {
  put(Entry::end_of_turn);
  keep_octets({reinterpret_cast<char*>(&digest_), sizeof digest_});
  publish();
  file_->wrote(used());
  if (!is_over() || end_is_told_) return;
  end_is_told_ = true;
  file_->mark_full();
  world_.log.event("recorder", fmt::format("{} is full: what follows is not recorded until the "
                                           "node starts again",
                                           file_->path()));
}

}  // namespace keelson::recorder
