"""Lists all threads and asyncio tasks when Eddy sends SIGABRT after a failed run. Until then, nothing here runs.

Python's faulthandler answers first, because it works even if the interpreter is stuck. It knows no tasks and only
100 threads, so it then passes the signal on to `dump`, which prints in the same format.
"""
import _signal  # `signal` takes milliseconds to import
import _thread
import faulthandler
import gc
import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from types import FrameType
    from typing import Any, Iterator


def line(frame: "FrameType", number: int) -> str:
    return f'  File "{frame.f_code.co_filename}", line {number} in {frame.f_code.co_name}\n'


def threads(interrupted: "FrameType | None") -> "Iterator[str]":
    current = _thread.get_ident()
    for ident, frame in {**sys._current_frames(), current: interrupted}.items():
        yield f"\n{'Current thread' if ident == current else 'Thread'} {ident:#x} (most recent call first):\n"
        while frame:
            yield line(frame, frame.f_lineno)
            frame = frame.f_back


def awaits(coroutine: "Any") -> "Iterator[str]":
    # A running coroutine is on the stack of its thread.
    while getattr(coroutine, "cr_frame", None) and not coroutine.cr_running:
        yield line(coroutine.cr_frame, coroutine.cr_frame.f_lineno)
        coroutine = coroutine.cr_await


def tasks() -> "Iterator[str]":
    task_type = getattr(sys.modules.get("asyncio"), "Task", ())
    # `asyncio.all_tasks` omits the tasks that have died, and those of other threads.
    for task in [it for it in gc.get_objects() if issubclass(type(it), task_type)]:
        if not task.done():
            yield "\nTask (most recent call first):\n"
            yield from reversed(list(awaits(task._coro)))
        elif task._log_traceback:  # nothing has retrieved its exception
            error = task.exception()
            yield f"\nTask raised {type(error).__name__} (most recent call first):\n"
            entries = sys.modules["traceback"].walk_tb(error.__traceback__)
            yield from reversed([line(*entry) for entry in entries])


def dump(_number: int, interrupted: "FrameType | None") -> None:
    try:
        sys.setswitchinterval(60)  # keeps the other threads where they are
        text = "".join(["\nAll threads and tasks:\n", *threads(interrupted), *tasks(), "\nEnd of the tasks.\n"])
        unwritten = text.encode(errors="replace")
        while unwritten:
            unwritten = unwritten[os.write(2, unwritten):]
    finally:
        os._exit(128 + _signal.SIGABRT)


faulthandler.disable()
_signal.signal(_signal.SIGABRT, dump)
faulthandler.enable()

# Run the module that this one hides. If there is none, Python ignores the error.
sys.path.remove(os.path.dirname(__file__))
del sys.modules["sitecustomize"]
__import__("sitecustomize")
