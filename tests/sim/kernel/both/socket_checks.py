"""TCP, UDP, Unix sockets and interfaces. These checks hold on Linux and in the simulator."""

import errno
import os
import select
import socket
import struct
import threading
import unittest
from socket import AF_INET, AF_INET6, AF_UNIX, SOCK_DGRAM, SOCK_SEQPACKET, SOCK_STREAM, SOL_SOCKET

HERE = ("127.0.0.1", 0)


class Checks(unittest.TestCase):
    def socket(self, family=AF_INET, kind=SOCK_STREAM, bind=None, options=()):
        made = self.enterContext(socket.socket(family, kind))
        for option in options:
            made.setsockopt(*option, 1)
        if bind is not None:
            made.bind(bind)
        return made

    def connection(self):
        with socket.create_server(HERE) as server:
            client = self.enterContext(socket.create_connection(server.getsockname()))
            return client, self.enterContext(server.accept()[0])

    def fails(self, code, call, *arguments):
        with self.assertRaises(OSError) as caught:
            call(*arguments)
        self.assertEqual(errno.errorcode[caught.exception.errno], errno.errorcode[code])

    def wait_for(self, end, events):
        poll = select.poll()
        poll.register(end, events)
        return poll.poll()[0][1]


class Tcp(Checks):
    def test_which_addresses_share_a_port(self):
        address, port = (SOL_SOCKET, socket.SO_REUSEADDR), (SOL_SOCKET, socket.SO_REUSEPORT)
        v6_only = (socket.IPPROTO_IPV6, socket.IPV6_V6ONLY)
        for first, listens, second, options, shares in [
            ("127.0.0.1", False, "127.0.0.1", [], False),
            ("127.0.0.1", True, "127.0.0.2", [], True),
            ("127.0.0.1", False, "0.0.0.0", [], False),
            ("127.0.0.1", False, "127.0.0.1", [address], True),
            ("127.0.0.1", True, "127.0.0.1", [address], False),
            ("127.0.0.1", True, "127.0.0.1", [port], True),
            ("127.0.0.1", True, "::", [], False),
            ("127.0.0.1", True, "::", [v6_only], True),
            ("127.0.0.1", True, "::ffff:127.0.0.1", [], False),
        ]:
            with self.subTest(first=first, listens=listens, second=second, options=options):
                one = self.socket(bind=(first, 0), options=[each for each in options if each != v6_only])
                if listens:
                    one.listen()
                other = self.socket(AF_INET6 if ":" in second else AF_INET, options=options)
                if shares:
                    other.bind((second, one.getsockname()[1]))
                else:
                    self.fails(errno.EADDRINUSE, other.bind, (second, one.getsockname()[1]))

    def test_a_dual_stack_listener_sees_mapped_addresses(self):
        server = self.socket(AF_INET6, bind=("::", 0))
        server.listen()
        client = self.socket()
        client.connect(("127.0.0.1", server.getsockname()[1]))
        accepted, peer = server.accept()
        accepted.close()
        self.assertEqual(peer[:2], ("::ffff:127.0.0.1", client.getsockname()[1]))

    def test_connect_without_blocking_reports_in_steps(self):
        server, client = self.socket(bind=HERE), self.socket()
        client.setblocking(False)
        for results in ([errno.ECONNREFUSED], [0, errno.EISCONN]):
            self.assertEqual(client.connect_ex(server.getsockname()), errno.EINPROGRESS)
            self.wait_for(client, select.POLLOUT)
            self.assertEqual([client.connect_ex(server.getsockname()) for _ in results], results)
            server.listen()

    def test_a_full_backlog_delays_a_connection(self):
        server, late = self.socket(bind=HERE), self.socket()
        server.listen(0)
        self.socket().connect(server.getsockname())
        self.wait_for(server, select.POLLIN)
        late.setblocking(False)
        self.assertEqual([late.connect_ex(server.getsockname()) for _ in "12"], [errno.EINPROGRESS, errno.EALREADY])
        server.accept()[0].close()
        self.assertEqual(self.wait_for(late, select.POLLOUT), select.POLLOUT)

    def test_bytes_before_a_reset_can_be_read(self):
        client, server = self.connection()
        server.send(b"last")
        server.setsockopt(SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        server.close()
        self.wait_for(client, 0)
        self.assertEqual(client.recv(9), b"last")
        self.fails(errno.ECONNRESET, client.recv, 9)
        self.assertEqual(client.recv(9), b"")
        self.fails(errno.EPIPE, client.send, b"x")

    def test_the_second_write_to_a_closed_peer_fails(self):
        client, server = self.connection()
        server.close()
        self.assertEqual((client.recv(1), client.send(b"x")), (b"", 1))
        self.wait_for(client, 0)
        self.fails(errno.EPIPE, client.send, b"x")

    def test_more_than_the_buffers_hold_arrives_in_order(self):
        client, server = self.connection()
        data = bytes(range(251)) * 30000
        thread = threading.Thread(target=lambda: (client.sendall(data), client.close()))
        thread.start()
        self.assertTrue(server.recv(len(data) + 1, socket.MSG_WAITALL) == data)
        thread.join()

    def test_the_urgent_byte_is_read_apart(self):
        client, server = self.connection()
        client.send(b"ab!", socket.MSG_OOB)
        client.send(b"cd")
        client.shutdown(socket.SHUT_WR)
        self.wait_for(server, select.POLLRDHUP)
        self.assertEqual([server.recv(9, socket.MSG_OOB), server.recv(9), server.recv(9)], [b"!", b"ab", b"cd"])

    def test_an_accepted_socket_inherits_options(self):
        server = self.socket(bind=HERE, options=[(socket.IPPROTO_TCP, socket.TCP_NODELAY)])
        server.setsockopt(SOL_SOCKET, socket.SO_RCVBUF, 10000)
        server.listen()
        self.socket().connect(server.getsockname())
        accepted = self.enterContext(server.accept()[0])
        self.assertEqual(accepted.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY), 1)
        self.assertEqual(accepted.getsockopt(SOL_SOCKET, socket.SO_RCVBUF), 20000)
        self.assertEqual(accepted.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1), b"\1")


class Udp(Checks):
    def test_a_datagram_is_cut_and_tells_where_it_arrived(self):
        packet_info = (socket.IPPROTO_IP, 8)
        server = self.socket(AF_INET, SOCK_DGRAM, ("0.0.0.0", 0), [packet_info])
        client = self.socket(AF_INET, SOCK_DGRAM)
        client.sendto(b"abc", ("127.0.0.5", server.getsockname()[1]))
        info = struct.pack("i", 1) + socket.inet_aton("127.0.0.5") * 2
        sender = ("127.0.0.1", client.getsockname()[1])
        self.assertEqual(server.recvmsg(2, 99), (b"ab", [(*packet_info, info)], socket.MSG_TRUNC, sender))

    def test_only_a_connected_socket_hears_of_a_closed_port(self):
        for family, host in ((AF_INET, "127.0.0.1"), (AF_INET6, "::1")):
            client = self.socket(family, SOCK_DGRAM, (host, 0))
            with self.socket(family, SOCK_DGRAM, (host, 0)) as gone:
                name = gone.getsockname()
            client.sendto(b"x", name)
            self.fails(errno.EAGAIN, client.recv, 1, socket.MSG_DONTWAIT)
            client.connect(name)
            client.send(b"x")
            self.fails(errno.ECONNREFUSED, client.recv, 1)

    def test_what_cannot_be_sent(self):
        client = self.socket(AF_INET, SOCK_DGRAM, HERE)
        self.fails(errno.EDESTADDRREQ, client.send, b"x")
        self.fails(errno.EINVAL, client.sendto, b"x", HERE)
        self.fails(errno.EMSGSIZE, client.sendto, bytes(65508), client.getsockname())


class Unix(Checks):
    def test_descriptors_end_a_read_and_need_room(self):
        near, far = map(self.enterContext, socket.socketpair())
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        socket.send_fds(near, [b"1"], [writer])
        socket.send_fds(near, [b"2"], [writer])
        os.close(writer)
        data, (passed,), _, _ = socket.recv_fds(far, 9, 1)
        os.write(passed, data)
        os.close(passed)
        self.assertEqual(far.recvmsg(9)[:3], (b"2", [], socket.MSG_CTRUNC))
        self.assertEqual([os.read(reader, 9), os.read(reader, 9)], [b"1", b""])

    def test_a_message_has_its_senders_credentials(self):
        near, far = map(self.enterContext, socket.socketpair(AF_UNIX, SOCK_SEQPACKET))
        far.setsockopt(SOL_SOCKET, socket.SO_PASSCRED, 1)
        near.send(b"x")
        own = struct.pack("iII", os.getpid(), os.getuid(), os.getgid())
        self.assertEqual(far.recvmsg(9, 99)[1], [(SOL_SOCKET, socket.SCM_CREDENTIALS, own)])

    def test_a_name_follows_its_file(self):
        server = self.socket(AF_UNIX, bind="old")
        os.rename("old", "new")
        self.addCleanup(os.unlink, "new")
        self.fails(errno.ENOENT, self.socket(AF_UNIX).connect, "old")
        self.fails(errno.ECONNREFUSED, self.socket(AF_UNIX).connect, "new")
        self.fails(errno.EPROTOTYPE, self.socket(AF_UNIX, SOCK_DGRAM).connect, "new")
        server.listen()
        client = self.socket(AF_UNIX)
        client.connect("new")
        self.assertEqual(client.getpeername(), "old")
        server.close()
        self.fails(errno.ECONNRESET, client.recv, 1)
        self.fails(errno.EADDRINUSE, self.socket(AF_UNIX).bind, "new")

    def test_datagrams_name_their_sender(self):
        server, client = (self.socket(AF_UNIX, SOCK_DGRAM, "") for _ in "12")
        client.connect(server.getsockname())
        client.send(b"")
        self.assertEqual(server.recvfrom(9), (b"", client.getsockname()))
        server.close()
        self.fails(errno.ECONNREFUSED, client.send, b"x")
        self.fails(errno.ENOTCONN, client.send, b"x")

    def test_draining_is_an_edge_for_the_writer(self):
        near, far = map(self.enterContext, socket.socketpair())
        near.setblocking(False)
        sent = near.send(bytes(1 << 22))
        epoll = self.enterContext(select.epoll())
        epoll.register(near, select.EPOLLOUT | select.EPOLLET)
        self.assertEqual(epoll.poll(0), [])
        far.recv(sent, socket.MSG_WAITALL)
        self.assertEqual(epoll.poll(0), [(near.fileno(), select.EPOLLOUT)])


class Interfaces(Checks):
    def test_netlink_and_ioctl_agree_on_loopback(self):
        self.assertEqual(socket.if_nameindex()[0], (1, "lo"))
        self.assertEqual((socket.if_nametoindex("lo"), socket.if_indextoname(1)), (1, "lo"))

    def test_proc_lists_a_listener(self):
        server = self.socket(bind=HERE)
        server.listen()
        with open("/proc/net/tcp") as file:
            rows = {row[1]: (row[3], row[9]) for row in map(str.split, file)}
        self.assertEqual(rows[f"0100007F:{server.getsockname()[1]:04X}"], ("0A", str(os.fstat(server.fileno()).st_ino)))


if __name__ == "__main__":
    unittest.main()
