"""Descriptors, pipes and polling. These checks hold on Linux and in the simulator."""

import errno
import fcntl
import os
import resource
import select
import signal
import socket
import struct
import termios
import threading
import unittest

IN, OUT, EDGE = select.EPOLLIN, select.EPOLLOUT, select.EPOLLET


class Checks(unittest.TestCase):
    def pipe(self, flags=os.O_NONBLOCK):
        ends = [os.fdopen(end, mode, 0) for end, mode in zip(os.pipe2(flags), ("rb", "wb"))]
        return [self.enterContext(end) for end in ends]

    def fails(self, code, call, *arguments):
        with self.assertRaises(OSError) as caught:
            call(*arguments)
        self.assertEqual(errno.errorcode[caught.exception.errno], errno.errorcode[code])


class Descriptors(Checks):
    def test_copies_share_status_flags_but_not_close_on_exec(self):
        reader, _ = self.pipe(0)
        copy = fcntl.fcntl(reader, fcntl.F_DUPFD_CLOEXEC, 100)
        self.addCleanup(os.close, copy)
        os.set_blocking(copy, False)
        self.assertEqual(copy, 100)
        self.assertFalse(os.get_blocking(reader.fileno()))
        self.assertEqual([os.get_inheritable(each) for each in (reader.fileno(), copy)], [True, False])

    def test_the_limit_applies_to_every_way_of_opening(self):
        reader, _ = self.pipe()
        free = os.dup(reader.fileno())
        os.close(free)
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        resource.setrlimit(resource.RLIMIT_NOFILE, (free, limits[1]))
        for call in (os.pipe, socket.socket, socket.socketpair, select.epoll, lambda: os.eventfd(0)):
            self.fails(errno.EMFILE, call)
        self.fails(errno.EBADF, os.dup2, reader.fileno(), free)
        self.fails(errno.EINVAL, fcntl.fcntl, reader, fcntl.F_DUPFD, free)

    def test_an_end_works_in_one_direction(self):
        reader, writer = self.pipe()
        self.fails(errno.EBADF, os.write, reader.fileno(), b"x")
        self.fails(errno.EBADF, os.read, writer.fileno(), 1)
        self.fails(errno.ESPIPE, os.lseek, reader.fileno(), 0, 0)

    def test_a_semaphore_counts_down(self):
        counter = os.eventfd(2, os.EFD_SEMAPHORE | os.EFD_NONBLOCK)
        self.addCleanup(os.close, counter)
        self.assertEqual([os.eventfd_read(counter), os.eventfd_read(counter)], [1, 1])
        self.fails(errno.EAGAIN, os.eventfd_read, counter)
        self.fails(errno.EINVAL, os.eventfd_write, counter, 2**64 - 1)


class Pipes(Checks):
    def test_capacity_is_counted_in_pages(self):
        _, writer = self.pipe()
        self.assertEqual(fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 5000), 8192)
        self.assertEqual([writer.write(bytes(3000)) for _ in range(3)], [3000, 3000, None])
        self.assertEqual(fcntl.ioctl(writer, termios.FIONREAD, bytes(4)), struct.pack("i", 6000))
        self.fails(errno.EBUSY, fcntl.fcntl, writer, fcntl.F_SETPIPE_SZ, 4096)

    def test_a_blocking_write_is_complete(self):
        reader, writer = self.pipe(0)
        data = bytes(range(256)) * 1000
        thread = threading.Thread(target=lambda: (writer.write(data), writer.close()))
        thread.start()
        self.assertEqual(reader.readall(), data)
        thread.join()

    def test_packets_keep_their_borders(self):
        reader, writer = self.pipe(os.O_DIRECT)
        writer.write(b"abc")
        writer.write(b"de")
        self.assertEqual([reader.read(2), reader.read(9)], [b"ab", b"de"])

    def test_writing_without_a_reader_raises_sigpipe(self):
        reader, writer = self.pipe()
        reader.close()
        seen = []
        self.addCleanup(signal.signal, signal.SIGPIPE, signal.signal(signal.SIGPIPE, lambda *_: seen.append(1)))
        self.fails(errno.EPIPE, writer.write, b"x")
        self.assertEqual(seen, [1])

    def test_a_fifo_hangs_up_only_after_a_writer(self):
        os.mkfifo("fifo")
        self.addCleanup(os.unlink, "fifo")
        self.fails(errno.ENXIO, os.open, "fifo", os.O_WRONLY | os.O_NONBLOCK)
        reader = os.open("fifo", os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, reader)
        poll = select.poll()
        poll.register(reader)
        self.assertEqual(poll.poll(0), [])
        os.close(os.open("fifo", os.O_WRONLY))
        self.assertEqual(poll.poll(0), [(reader, select.POLLHUP)])

    def test_splice_and_sendfile_move_the_right_offset(self):
        reader, writer = self.pipe()
        near, far = map(self.enterContext, socket.socketpair())
        file = self.enterContext(open("file", "w+b", 0))
        os.unlink("file")
        file.write(b"0123456789")
        file.seek(1)
        self.assertEqual(os.splice(file.fileno(), writer.fileno(), 3, offset_src=5), 3)
        self.assertEqual(os.splice(reader.fileno(), near.fileno(), 99), 3)
        self.assertEqual(os.sendfile(near.fileno(), file.fileno(), None, 2), 2)
        self.assertEqual((far.recv(99), file.tell()), (b"56712", 3))
        self.fails(errno.EINVAL, os.splice, file.fileno(), near.fileno(), 1)


class Polling(Checks):
    def setUp(self):
        self.epoll = self.enterContext(select.epoll())
        self.reader, self.writer = self.pipe()

    def events(self):
        return [events for _, events in self.epoll.poll(0)]

    def test_each_write_is_one_edge(self):
        self.epoll.register(self.reader, IN | EDGE)
        for _ in range(2):
            self.writer.write(b"xy")
            self.assertEqual(self.events(), [IN])
            self.reader.read(1)
            self.assertEqual(self.events(), [])

    def test_one_shot_is_silent_until_it_is_armed_again(self):
        self.epoll.register(self.reader, IN | select.EPOLLONESHOT)
        self.writer.write(b"x")
        self.assertEqual(self.events(), [IN])
        self.writer.close()
        self.assertEqual(self.events(), [])
        self.epoll.modify(self.reader, IN)
        self.assertEqual(self.events(), [IN | select.EPOLLHUP])

    def test_an_item_lasts_as_long_as_its_description(self):
        self.epoll.register(self.writer, OUT)
        copy = os.dup(self.writer.fileno())
        self.writer.close()
        self.assertEqual(self.events(), [OUT])
        os.close(copy)
        self.assertEqual(self.events(), [])

    def test_ready_items_take_turns(self):
        other = self.pipe()[1]
        for each in (self.writer, other):
            self.epoll.register(each, OUT)
        turns = [self.epoll.poll(0, 1)[0][0] for _ in range(4)]
        self.assertEqual(turns, [self.writer.fileno(), other.fileno()] * 2)

    def test_instances_nest_but_not_in_a_loop(self):
        inner = self.enterContext(select.epoll())
        inner.register(self.reader, IN)
        self.epoll.register(inner, IN)
        self.fails(errno.ELOOP, inner.register, self.epoll, IN)
        self.writer.write(b"x")
        self.assertEqual(self.events(), [IN])
        self.reader.read(1)
        self.assertEqual(self.events(), [])

    def test_a_regular_file_is_always_ready_and_not_for_epoll(self):
        file = self.enterContext(open(os.__file__, "rb"))
        self.assertEqual(select.select([file], [file], [file], 0), ([file], [file], []))
        self.fails(errno.EPERM, self.epoll.register, file)


if __name__ == "__main__":
    unittest.main()
