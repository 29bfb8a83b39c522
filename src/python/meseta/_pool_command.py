"""Drives `meseta job pool`, which finds the cluster, logs in, sends files and follows runs.

src/submit/pool/messages.ts describes the messages. The command ends when its input is closed, so
it also ends with a program that is killed.
"""

import contextlib
import os
import shutil
import subprocess
import tempfile
from typing import IO, cast

from ._messages import Document, MesetaError, decode, encode

PROTOCOL = 1
# The command gives up sooner if no scheduler takes its last calls.
CLOSE_SECONDS = 20


class Command:
    def __init__(self, role: str | None) -> None:
        program = shutil.which("meseta")
        if program is None:
            advice = "install Meseta on this machine, and put its folder on the PATH"
            raise MesetaError("CONNECT_FAILED", f"a pool needs the command meseta: {advice}")
        self._errors = tempfile.TemporaryFile()  # noqa: SIM115
        self._process = subprocess.Popen(
            [program, "job", "pool", *(["--role", role] if role else [])],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self._errors,
            # Ctrl-C must not end it before it has stopped the runs.
            start_new_session=True,
        )
        self._input = cast("IO[bytes]", self._process.stdin)
        self._output = cast("IO[bytes]", self._process.stdout)

    def send(self, kind: str, **fields: object) -> None:
        """If the command has ended, `receive` says why."""
        data = encode({"type": kind, **fields})
        with contextlib.suppress(BrokenPipeError):
            self._input.writelines([len(data).to_bytes(4), data])
            self._input.flush()

    def receive(self) -> Document:
        """Raises MesetaError when the command has ended."""
        length = int.from_bytes(self._output.read(4))
        data = self._output.read(length)
        if length == 0 or len(data) < length:
            self._output.close()
            code = self._process.wait()
            with self._errors as errors:
                text = os.pread(errors.fileno(), 4096, 0).decode(errors="replace").strip()
            problem = f'"meseta job pool" has ended with the code {code}'
            advice = "A pool needs a command that is as new as this package."
            message = f"{problem}. {advice} It said: {text}" if text else problem
            raise MesetaError("CONNECTION_CLOSED", message)
        event = decode(data)
        if event["type"] == "broken":
            self._output.close()
            self._errors.close()
            raise MesetaError(event["code"], event["message"])
        return event

    def close(self) -> None:
        # A forked child may hold the pipe open.
        self.send("close")
        with contextlib.suppress(BrokenPipeError):
            self._input.close()
        try:
            self._process.wait(CLOSE_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
