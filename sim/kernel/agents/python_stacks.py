"""Prints the stacks of all threads and asyncio tasks: a title, then "TAB line TAB function TAB file" per frame."""

import gc
import posix
import sys

TYPE_CHECKING = False  # A thread that hangs may hold the lock of an import.
if TYPE_CHECKING:
    from typing import Any


def show(title: str, frames: "list[Any]") -> None:
    lines = [f"\t{frame.f_lineno}\t{frame.f_code.co_name}\t{frame.f_code.co_filename}\n" for frame in frames]
    posix.write(2, f"\n{title}\n{''.join(lines)}".encode(errors="replace"))


def frames_of_thread(frame: "Any") -> "list[Any]":
    frames: "list[Any]" = []
    while frame:
        frames.append(frame)
        if frame.f_code.co_filename == "<keelson>" and frame.f_code.co_name == "<module>":
            frames, frame = [], frame.f_back  # The next frame is the statement that runs this script.
        frame = frame.f_back
    return frames


def frames_of_task(coroutine: "Any") -> "list[Any]":
    frame = getattr(coroutine, "cr_frame", None)
    return [*frames_of_task(coroutine.cr_await), frame] if frame else []


sys.settrace(None)
threads = getattr(sys.modules.get("threading"), "_active", {})
for ident, innermost in sorted(sys._current_frames().items(), reverse=True):
    thread = threads.get(ident)
    name = f"thread {getattr(thread, 'native_id', ident)} ({thread.name})" if thread else "thread"
    show(name, frames_of_thread(innermost))
if "asyncio" in sys.modules:
    for task in gc.get_objects():
        if issubclass(type(task), sys.modules["asyncio"].Task) and not task.done():
            show(f"task {task.get_name()}", frames_of_task(task.get_coro()))
