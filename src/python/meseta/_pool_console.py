"""Shows a pool's progress on a terminal, and passes on what its calls have printed."""

import contextlib
import math
import os
import sys
import time
from typing import TextIO

REDRAW_SECONDS = 0.2


class Console:
    """A stream that is closed or missing must not fail the calls."""

    def __init__(self, shows_progress: bool | None) -> None:
        if shows_progress is None:
            is_terminal = sys.stderr is not None and sys.stderr.isatty()
            shows_progress = is_terminal and os.environ.get("TERM") != "dumb"
        self.shows_progress = shows_progress
        self._line = ""
        self._column = 0
        self._drawn_at = 0.0

    def show(self, line: str) -> None:
        now = time.monotonic()
        if not self.shows_progress or line == self._line or now < self._drawn_at + REDRAW_SECONDS:
            return
        self.clear()
        columns = _columns()
        shown = "".join(each if each.isprintable() else " " for each in line)[: columns - 1]
        # At the right edge, it does not mix with what the program prints.
        self._line, self._drawn_at, self._column = line, now, columns - len(shown)
        self._draw(shown)

    def clear(self) -> None:
        if self._line:
            self._draw("")
        self._line = ""

    def _draw(self, text: str) -> None:
        """Saves the cursor, replaces the end of its line, and puts it back."""
        _write(sys.stderr, f"\x1b7\x1b[{self._column}G\x1b[K{text}\x1b8")

    def note_reuse(self, age_seconds: float) -> None:
        """Also without a terminal, and however logging is set up: the results may be outdated."""
        self.clear()
        _write(
            sys.stderr,
            f"meseta: the pool reuses results of an earlier program, up to {_age(age_seconds)} old."
            " If the data that your function reads has changed, give the pool another name to"
            " start afresh.\n",
        )

    def relay(self, stdout: bytes, stderr: bytes) -> None:
        for stream, data in ((sys.stdout, stdout), (sys.stderr, stderr)):
            if data:
                self.clear()
                _write(stream, data.decode(errors="replace"))


def _age(seconds: float) -> str:
    minutes = max(1, math.ceil(seconds / 60))
    return f"{minutes} min" if minutes < 120 else f"{math.ceil(minutes / 60)} h"


def _columns() -> int:
    with contextlib.suppress(OSError, ValueError, AttributeError):
        return os.get_terminal_size(sys.stderr.fileno()).columns or 80
    return 80


def _write(stream: TextIO, text: str) -> None:
    with contextlib.suppress(OSError, ValueError, AttributeError):
        stream.write(text)
        stream.flush()
