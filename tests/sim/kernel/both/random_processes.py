"""Random calls about signals, children and process groups. No result depends on who runs first."""

import errno
import os
import signal

SIGNALS = [signal.SIGUSR1, signal.SIGUSR2, signal.SIGWINCH, signal.SIGRTMIN]


def start_child():
    child = os.fork()
    while child == 0:
        signal.pause()
    return child


def run(rng):
    signal.pthread_sigmask(signal.SIG_SETMASK, SIGNALS)
    children = [start_child() for _ in range(3)]

    def end(child):
        os.kill(child, signal.SIGKILL)
        return os.waitid(os.P_PID, child, os.WEXITED | rng.choice([0, os.WNOWAIT, os.WNOWAIT])).si_status

    def take(number):
        about = signal.sigtimedwait([number], 0)
        return about and (about.si_signo, about.si_pid == os.getpid())

    calls = {
        "kill self": lambda child, number: os.kill(os.getpid(), number),
        "raise": lambda child, number: signal.raise_signal(number),
        "pending": lambda child, number: sorted(signal.sigpending()),
        "take": lambda child, number: take(number),
        "handle": lambda child, number: signal.signal(number, rng.choice([signal.SIG_IGN, signal.SIG_DFL])),
        "exists": lambda child, number: os.kill(child, 0),
        "end": lambda child, number: end(child),
        "wait": lambda child, number: os.waitpid(child, os.WNOHANG)[1],
        "join group": lambda child, number: os.setpgid(child, rng.choice(children)),
        "leads group": lambda child, number: os.getpgid(child) == child,
        "group exists": lambda child, number: os.killpg(child, 0),
    }
    lines = []
    for _ in range(60):
        name, which, number = rng.choice(sorted(calls)), rng.randrange(3), rng.choice(SIGNALS)
        try:
            result = calls[name](children[which], number)
        except OSError as error:
            result = errno.errorcode[error.errno]
        lines.append(f"{name} {which} {number}: {result}")
    for child in children:
        try:
            if os.waitpid(child, os.WNOHANG)[0] == 0:
                end(child)
        except ChildProcessError:
            pass
    return lines
