// Pipes, with and without a name.
#pragma once

#include <sys/stat.h>

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "sim/kernel/core/description.h"

namespace keelson::packaged {

class Pipe;

// What the file system knows of a FIFO.
struct Fifo {
  std::weak_ptr<Pipe>& pipe;  // Lives in the inode, which the caller keeps alive during the call.
  std::string path;
  std::function<void(struct stat&)> fill;
};

// An open end of a pipe or FIFO.
class PipeEnd : public Description {
 public:
  // What all ends of one pipe tell about it.
  struct Identity {
    std::string name;
    std::function<void(struct stat&)> fill;
  };

  PipeEnd(Kernel& kernel, std::shared_ptr<Pipe> pipe, Identity identity, int open_flags);
  ~PipeEnd() override;

  Outcome read(Thread& thread, std::span<char> into) override;
  Outcome write(Thread& thread, BytesView bytes) override;
  Outcome read_into(Thread& thread, IoBuffer& buffer, bool waits) override;
  Outcome write_from(Thread& thread, IoBuffer& buffer, bool waits) override;
  Outcome ioctl(Thread& thread, std::uint64_t request, std::uint64_t argument) override;
  Outcome fcntl(Thread& thread, int command, std::uint64_t argument) override;
  std::uint32_t ready() const override;
  void fill(struct stat& about) const override { identity_.fill(about); }
  std::string name() const override { return identity_.name; }

  // Returns 1 if there are bytes, 0 at the end of the stream, or an error.
  Outcome wait_for_bytes(Thread& thread, bool waits);
  // Returns 0 if a page is free, or an error. Raises SIGPIPE with -EPIPE.
  Outcome wait_for_room(Thread& thread, bool waits);

  const std::shared_ptr<Pipe>& pipe() const { return pipe_; }
  const Identity& identity() const { return identity_; }

 private:
  const std::shared_ptr<Pipe> pipe_;
  const Identity identity_;
  // A FIFO that was opened before any writer does not poll as hung up until one has come and gone.
  std::optional<std::uint64_t> writer_openings_at_open_;
};

// Does the work of pipe2().
Outcome open_pipe(Thread& thread, std::uint64_t address, int flags);

// Opens a FIFO as open() does: suspends until the other end is open, unless `flags` say otherwise.
Outcome open_fifo(Thread& thread, const Fifo& fifo, int flags,
                  std::shared_ptr<Description>& opened);

// Opens the pipe of `end` once more, as a path in /proc/self/fd does. -ENXIO: `end` is no pipe.
Outcome reopen_pipe(Thread& thread, Description& end, int flags,
                    std::shared_ptr<Description>& opened);

// Pipe: the bytes in a pipe, kept in pages as Linux keeps them. Which writes are atomic, and when a
// pipe is full, follows from that.
class Pipe {
 public:
  bool is_empty() const { return pages_.empty(); }
  bool is_full() const { return pages_.size() >= page_limit_; }
  std::size_t size() const;
  // How many bytes the free pages hold.
  std::size_t room() const;
  std::size_t capacity() const;
  // Returns the new capacity, or -EBUSY if the content does not fit.
  Outcome set_capacity(std::size_t bytes);

  // Appends the part of a write that is not whole pages to the last page, if it fits there.
  Outcome merge(IoBuffer& buffer);
  // Fills free pages from the buffer. Returns 0 or -EFAULT.
  Outcome fill_pages(IoBuffer& buffer, bool as_packets);
  // Appends the bytes in new pages, even beyond the capacity.
  void append(BytesView bytes);
  // Moves bytes to the buffer. Returns 0 or -EFAULT.
  Outcome drain(IoBuffer& buffer);
  Bytes peek(std::size_t limit) const;
  void discard(std::size_t size);

  // The ends that are open.
  void attach(Description& end);
  void detach(Description& end);
  bool has_reader() const { return readers_ > 0; }
  bool has_writer() const { return writers_ > 0; }
  // How often the pipe was opened for each. The opening of a FIFO waits for these to change.
  std::uint64_t reader_openings() const { return reader_openings_; }
  std::uint64_t writer_openings() const { return writer_openings_; }

 private:
  struct Page {
    Bytes bytes;
    std::size_t begin = 0;  // The bytes before it have been read.
    bool can_grow = false;
    bool is_packet = false;
  };

  void tell(std::uint32_t events);

  std::deque<Page> pages_;
  std::size_t page_limit_ = 16;
  std::vector<Description*> ends_;
  int readers_ = 0;
  int writers_ = 0;
  std::uint64_t reader_openings_ = 0;
  std::uint64_t writer_openings_ = 0;
};

}  // namespace keelson::packaged
