"""Reports the places of Python code to the simulator. It runs in CPython 3.6 and later, when a thread is started."""

import _thread
import posix
import sys

TYPE_CHECKING = False  # Importing typing would take longer than most tests.
if TYPE_CHECKING:
    from types import FrameType
    from typing import Any

FIRST_VISITS = 8  # Each thread reports so many visits of every place.
EVENTS_OF_HOT_CODE = 5000  # A function without a slow place is then no longer traced.
CALLS_OF_THREAD = 300000
CALLS_ALONE = 500
TEXT_OF_BYTES = bytes.__basicsize__ - 1
STANDARD_LIBRARY = getattr(sys.modules.get("threading"), "__file__", "<none>/").rpartition("/")[0] + "/"
OFFERED = tuple(STANDARD_LIBRARY + name for name in (
    "threading.py", "queue.py", "concurrent/", "multiprocessing/", "socketserver.py", "sched.py", "test/"))
UNIT_OF_ORDERS, START_ANEW = 1 << 29, 2
FRAMEWORKS = ("/_pytest/", "/pluggy/", "/execnet/", "/xdist/", "/coverage/")
# A test may replace these with mocks later.
getpriority, allocate_lock, count_threads = posix.getpriority, _thread.allocate_lock, _thread._count
traced_files: "dict[str, bool]" = {}


def is_traced(path: str) -> bool:
    if path not in traced_files:
        is_standard = path.startswith((STANDARD_LIBRARY, "<frozen", "<keelson")) and "-packages/" not in path
        traced_files[path] = not is_standard and not any(name in path for name in FRAMEWORKS)
        if path.startswith(OFFERED):
            traced_files[path] = ask(f"offer\t0\tmodule\t\t{path}") > 0
    return traced_files[path]


def ask(question: str) -> int:
    text = question.encode(errors="replace")
    upper, lower = divmod(id(text) + TEXT_OF_BYTES, 1 << 32)
    return 20 - getpriority(0x6b650000 + upper, lower - (lower >> 31 << 32))


class Tracer:
    """Follows one thread."""

    starts = 0  # So often all threads were told to start anew.

    def __init__(self) -> None:
        self.start_anew()

    def start_anew(self) -> None:
        self.own_starts = Tracer.starts
        self.visits: "dict[object, int]" = {}
        self.events: "dict[object, int]" = {}
        self.calls = self.calls_alone = 0

    def __call__(self, frame: "FrameType", event: str, argument: object) -> "Any":
        if self.own_starts != Tracer.starts:
            self.start_anew()
        self.calls += 1
        self.calls_alone = 0 if count_threads() else self.calls_alone + 1
        if self.calls > CALLS_OF_THREAD or self.calls_alone > CALLS_ALONE:
            sys.settrace(None)
            return None
        code, caller = frame.f_code, frame.f_back
        has_places = is_traced(code.co_filename)
        if caller and caller.f_trace and (not has_places or code.co_filename.startswith(OFFERED)):
            self.visit(caller, code.co_name)
        return self.on_event if has_places and self.events.get(code, 0) < EVENTS_OF_HOT_CODE else None

    def on_event(self, frame: "FrameType", event: str, argument: object) -> "Any":
        events = self.events[frame.f_code] = self.events.get(frame.f_code, 0) + 1
        if events > EVENTS_OF_HOT_CODE:
            frame.f_trace = None
            return None
        if event != "exception":
            self.visit(frame, event)
        return self.on_event

    def visit(self, frame: "FrameType", part: str) -> None:
        if not count_threads():
            return
        code = frame.f_code
        place = code, frame.f_lineno, part
        nth = self.visits[place] = self.visits.get(place, 0) + 1
        if nth > FIRST_VISITS and nth & (nth - 1):
            return
        order, answer = divmod(ask(f"visit\t{frame.f_lineno}\t{part}\t{code.co_name}\t{code.co_filename}"),
                               UNIT_OF_ORDERS)
        if order == START_ANEW:
            Tracer.starts += 1
            self.start_anew()
        if answer or order:
            self.visits[place] = self.events[code] = self.calls = 0
        if answer > 1:
            lock = allocate_lock()
            lock.acquire()
            lock.acquire(True, answer / 1e6)


def trace_new_thread(frame: "FrameType", event: str, argument: object) -> "Any":
    tracer = Tracer()
    sys.settrace(tracer)
    return tracer(frame, event, argument)


def trace() -> None:
    """Traces the calling thread and the new ones, unless a debugger or a coverage tool does."""
    if sys.gettrace() is not None and not isinstance(sys.gettrace(), Tracer):
        return
    threading = sys.modules.get("threading")
    if threading and threading._trace_hook is None:
        threading.settrace(trace_new_thread)
    tracer = Tracer()
    frame: "FrameType | None" = sys._getframe()
    while frame:
        if is_traced(frame.f_code.co_filename):
            frame.f_trace = tracer.on_event
        frame = frame.f_back
    sys.settrace(tracer)


if type(allocate_lock).__name__ == "builtin_function_or_method":  # gevent replaces it.
    sys.__dict__["_keelson_trace"] = trace
    trace()
