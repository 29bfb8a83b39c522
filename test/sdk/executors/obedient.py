"""An executor whose tasks do what their input says. obedient.mjs is its twin."""

import asyncio
import contextlib
import datetime
import itertools
import math
import os
import threading
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import meseta

numbers = itertools.count(1)


def explode(task=None):
    raise ValueError("no such model")


def wait(task):
    try:
        time.sleep(600)
    finally:
        task.send("cleaned up")


def ignore(task):
    while True:
        with contextlib.suppress(meseta.TaskKilled):
            time.sleep(600)


def block(task):
    while not Path(task.input["until"]).exists():
        time.sleep(0.02)
    return "released"


def stray(task):
    thread = threading.Thread(target=explode)
    thread.start()
    thread.join()


def square(number):
    return number * number


def fork(task):
    with ProcessPoolExecutor(1) as pool:
        return pool.submit(square, 7).result()


ACTIONS = {
    "count": lambda task: {"count": next(numbers), "pid": os.getpid()},
    "throw": explode,
    "large": lambda task: bytes(5_000_000),
    "set": lambda task: set(),
    "nan": lambda task: [math.nan],
    "date": lambda task: {"at": datetime.date(1970, 1, 1)},
    "changed": lambda task: [{"counts": {1: 2}}],
    "endless": lambda task: 10**4300,
    "shout": lambda task: task.send(bytes(5_000_000)),
    "print": lambda task: print("a line\nand a half", end=""),
    "stray": stray,
    "fork": fork,
    "later": lambda task: asyncio.sleep(0, "done"),
    "much later": lambda task: asyncio.sleep(600),
    "wait": wait,
    "ignore": ignore,
    "block": block,
}


def run(task):
    action = isinstance(task.input, dict) and ACTIONS.get(task.input.get("do"))
    return action(task) if action else task.input


async def run_async(task):
    try:
        await asyncio.sleep(600)
    finally:
        task.send("cleaned up")


meseta.serve_tasks(
    run_async if "ASYNC" in os.environ else run,
    setup=lambda: "FAILS" in os.environ and explode(),
    on_message=lambda data, send: send(data + b" pong"),
    idle_seconds=float(os.environ.get("IDLE", 60)),
)
