"""How an executor interrupts its author's functions."""

import asyncio
import queue
import signal
import socket
import subprocess
import threading
import time
import unittest

from meseta import TaskKilled
from meseta._calls import WAKE_SIGNAL, Call


def read():
    one, other = socket.socketpair()
    with one, other:
        one.recv(1)


def compute():
    while True:
        pass


class Interrupting(unittest.TestCase):
    def setUp(self):
        self.addCleanup(signal.signal, WAKE_SIGNAL, signal.signal(WAKE_SIGNAL, lambda *_: None))
        self.ends = queue.SimpleQueue()
        self.started = threading.Event()

    def call(self, function):
        return Call(function, (), on_start=self.started.set, on_end=lambda *end: self.ends.put(end))

    def error_after_kill(self, function):
        call = self.call(function)
        self.started.clear()
        call.start()
        self.started.wait()
        call.kill()
        for _ in range(1000):
            try:
                return self.ends.get(timeout=0.02)[1]
            except queue.Empty:
                call.wake()
        return None

    def test_a_kill_interrupts_a_blocking_function(self):
        for function in (
            lambda: time.sleep(600),
            lambda: subprocess.run(["sleep", "30"]),
            read,
            compute,
        ):
            self.assertIsInstance(self.error_after_kill(function), TaskKilled)

    def test_a_kill_cancels_a_coroutine(self):
        async def wait():
            await asyncio.sleep(600)

        self.assertIsInstance(self.error_after_kill(wait), asyncio.CancelledError)

    def test_a_late_kill_never_reaches_the_next_function_of_that_thread(self):
        for _ in range(200):
            self.error_after_kill(lambda: None)
            self.call(lambda: sum(range(100))).start()
            self.assertEqual(self.ends.get(timeout=20), (4950, None))
