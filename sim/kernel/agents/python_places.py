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
FRAMEWORKS = ("/_pytest/", "/pluggy/", "/execnet/", "/xdist/", "/coverage/")
# A test may replace these with mocks later.
getpriority, allocate_lock, count_threads = posix.getpriority, _thread.allocate_lock, _thread._count
traced_files: "dict[str, bool]" = {}


def is_traced(path: str) -> bool:
    if path not in traced_files:
        is_standard = path.startswith((STANDARD_LIBRARY, "<frozen", "<keelson")) and "-packages/" not in path
        traced_files[path] = not is_standard and not any(name in path for name in FRAMEWORKS)
    return traced_files[path]


def ask(frame: "FrameType", part: str) -> int:
    code = frame.f_code
    text = f"visit\t{frame.f_lineno}\t{part}\t{code.co_name}\t{code.co_filename}".encode(errors="replace")
    upper, lower = divmod(id(text) + TEXT_OF_BYTES, 1 << 32)
    return 20 - getpriority(0x6b650000 + upper, lower - (lower >> 31 << 32))


class Tracer:
    """Follows one thread."""

    def __init__(self) -> None:
        self.visits: "dict[object, int]" = {}
        self.events: "dict[object, int]" = {}
        self.calls = self.calls_alone = 0

    def __call__(self, frame: "FrameType", event: str, argument: object) -> "Any":
        self.calls += 1
        self.calls_alone = 0 if count_threads() else self.calls_alone + 1
        if self.calls > CALLS_OF_THREAD or self.calls_alone > CALLS_ALONE:
            sys.settrace(None)
        elif is_traced(frame.f_code.co_filename):
            return self.on_event if self.events.get(frame.f_code, 0) < EVENTS_OF_HOT_CODE else None
        elif frame.f_back and frame.f_back.f_trace:
            self.visit(frame.f_back, frame.f_code.co_name)
        return None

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
        place = frame.f_code, frame.f_lineno, part
        nth = self.visits[place] = self.visits.get(place, 0) + 1
        answer = ask(frame, part) if nth <= FIRST_VISITS or nth & (nth - 1) == 0 else 0
        if answer > 0:
            self.visits[place] = self.events[frame.f_code] = self.calls = 0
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
