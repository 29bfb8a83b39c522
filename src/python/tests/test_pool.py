"""How a pool groups calls and knows them again. test/integration/pool has the real runs."""

import os
import pickle
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path
from types import SimpleNamespace

from meseta._pool_calls import (
    BACKLOG_MIN,
    RUN_BYTES,
    TRIAL_SECONDS,
    Function,
    Item,
    Queue,
    Run,
    Task,
)
from meseta._pool_pickling import dumps, dumps_arguments, exception_in
from meseta._pool_program import Program
from meseta._pool_worker import CALLS, PROGRAM, RESULTS, Batch, outcomes_in

FUNCTION = Function(b"", b"", None)


def queue_of(count, arguments=b"", **options):
    queue, news = Queue(**options), threading.Event()
    for _ in range(count):
        call = Item(news)
        call.function, call.arguments = FUNCTION, arguments
        queue.calls.append(call)
    return queue


def sizes(queue, slots, now=0):
    return [len(group) for group in queue.take(slots, now)]


def simulate(count, seconds_of, slots, *, guess=None, delay=0.5, setup=0):
    """Each task takes `delay` more than its calls. Returns what the cluster has seen."""
    queue, unstarted, ends = queue_of(count), [], {}
    numbers = {call: number for number, call in enumerate(queue.calls)}
    seen, now = SimpleNamespace(sizes=[], unstarted_max=0, running_max=0), 0
    while queue.calls or queue.tasks:
        while queue.calls and (groups := queue.take(guess or slots, now)):
            unstarted += [Task(Run("", 0), 0, group) for group in groups]
            queue.tasks.update(unstarted)
            seen.sizes += map(len, groups)
        seen.unstarted_max = max(seen.unstarted_max, len(unstarted))
        while unstarted and len(ends) < slots:
            task = unstarted.pop(0)
            times = [seconds_of(numbers[call]) for call in task.calls]
            times[0] += setup
            task.started_at, ends[task] = now, (now + delay + sum(times), times)
        seen.running_max = max(seen.running_max, len(ends))
        now += 1
        for task in [task for task, (end, _) in ends.items() if end <= now]:
            queue.tasks.remove(task)
            queue.note(ends.pop(task)[1])
    assert sum(seen.sizes) == count
    return seen


class Grouping(unittest.TestCase):
    def test_few_calls_get_a_task_each_at_once(self):
        self.assertEqual(sizes(queue_of(8), slots=4), [1] * 8)

    def test_trials_that_stay_silent_bring_only_one_more_round(self):
        queue = queue_of(100)
        self.assertEqual(sizes(queue, slots=20), [1] * 8)
        queue.tasks = {Task(Run("", 0), index, [], started_at=10) for index in range(8)}
        self.assertEqual(sizes(queue, slots=20, now=11), [])
        self.assertEqual(sizes(queue, slots=20, now=11 + TRIAL_SECONDS), [1] * 20)

    def test_short_calls_fill_whole_rounds_of_the_slots(self):
        for seconds, expected in ((0, [100] * 2), (0.1, [50] * 4)):
            queue = queue_of(200)
            queue.note([seconds])
            self.assertEqual(sizes(queue, slots=2), expected)

    def test_short_calls_share_tasks_however_slowly_those_start_and_answer(self):
        for delay in (0.5, 10, 300):
            seen = simulate(20_000, lambda _: 1e-6, slots=8, delay=delay)
            self.assertLessEqual(len(seen.sizes), 3 * 8)

    def test_long_calls_get_a_task_each_and_fill_the_cluster_but_not_its_queue(self):
        for guess in (50, 4):
            seen = simulate(400, lambda _: 60, slots=50, guess=guess)
            self.assertEqual((set(seen.sizes), seen.running_max), ({1}, 50))
            self.assertLessEqual(seen.unstarted_max, 2 * 50)

    def test_the_groups_follow_calls_that_become_shorter_or_longer(self):
        shorter = simulate(5000, lambda number: 10 if number < 20 else 1e-6, slots=4)
        self.assertLess(len(shorter.sizes), 80)
        longer = simulate(2000, lambda number: 0.5 if number < 20 else 10, slots=4)
        self.assertEqual(set(longer.sizes[-1500:]), {1})
        for seen in (shorter, longer):
            self.assertLessEqual(seen.unstarted_max, BACKLOG_MIN)

    def test_the_setup_of_a_first_call_does_not_make_a_function_long(self):
        self.assertLess(len(simulate(5000, lambda _: 1e-6, slots=4, setup=8).sizes), 80)
        self.assertEqual([size for size in simulate(200, lambda _: 3, 4).sizes if size > 1], [2])

    def test_long_calls_never_share_a_time_limit(self):
        queue = queue_of(200, has_time_limit=True)
        queue.note([3])
        self.assertEqual(sizes(queue, slots=4), [1] * BACKLOG_MIN)

    def test_large_inputs_go_in_several_runs(self):
        queue = queue_of(10, bytes(RUN_BYTES // 4))
        queue.note([0])
        self.assertEqual([sum(sizes(queue, slots=1)) for _ in range(4)], [4, 4, 2, 0])


def run_task(*functions):
    """Runs the worker as an agent would. Returns the outcome of each call, and standard error."""
    calls = [(number, dumps_arguments((), {})) for number in range(len(functions))]
    batch = Batch(list(map(dumps, functions)), [calls], 1000, [], b"")
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, PROGRAM).write_bytes(Program().archive().data)
        Path(folder, CALLS).write_bytes(batch.encode())
        with Path(folder, "stderr").open("w+") as stderr:
            options = {"env": {"MESETA_INDEX": "0"}, "stderr": stderr, "timeout": 100}
            subprocess.run([sys.executable, "-B", Path(folder, PROGRAM)], check=True, **options)
        outcomes = [
            exception_in(data, "here") if has_raised else pickle.loads(data)
            for has_raised, _, data in outcomes_in(Path(folder, RESULTS).read_bytes())
        ]
        return outcomes, Path(folder, "stderr").read_text()


class Worker(unittest.TestCase):
    def test_a_thread_that_a_call_leaves_does_not_hold_back_the_result(self):
        outcomes, said = run_task(lambda: threading.Thread(target=time.sleep, args=[999]).start())
        self.assertEqual(outcomes, [None])
        self.assertIn("has left running", said)

    def test_a_forked_child_neither_answers_nor_runs_the_next_call(self):
        def fork():
            return "child" if os.fork() == 0 else os.wait()[1]

        self.assertEqual(run_task(fork, lambda: "next")[0], [0, "next"])

    def test_each_member_of_an_exception_group_arrives_as_itself(self):
        class LockedError(Exception):
            def __init__(self, left, right):
                super().__init__(f"{left}-{right}")
                self.lock = threading.Lock()

        class PrefixedError(Exception):
            def __init__(self, text):
                super().__init__(f"bad {text}")

        def fail():
            inner = ExceptionGroup("inner", [PrefixedError("x")])
            raise ExceptionGroup("outer", [LockedError(1, 2), KeyError(1), inner])

        [group], _ = run_task(fail)
        self.assertEqual(
            repr(group),
            "ExceptionGroup('outer', [LockedError('1-2'), KeyError(1), "
            "ExceptionGroup('inner', [PrefixedError('bad x')])])",
        )
        self.assertIs(type(group.exceptions[0]), LockedError)


SOURCE = """
import dataclasses, enum
from meseta._pool_pickling import digest_of
class Colour(enum.Enum):
    RED = 1
@dataclasses.dataclass
class Point:
    x: int = 1
WORDS = {"a", "b", "c", "d"}
def helper(): return 2
def work(text, base=3): return text in {"e", "f", "g"}, WORDS, helper(), Point(), Colour.RED
print(digest_of(work).hex())
"""


def digest(source, seed=1):
    env = os.environ | {"PYTHONHASHSEED": str(seed)}
    return subprocess.check_output([sys.executable, "-B", "-c", source], env=env)


class Digests(unittest.TestCase):
    def test_a_function_is_the_same_in_another_process_and_on_other_lines(self):
        self.assertEqual(digest(SOURCE), digest(f"# A comment.\n{SOURCE}", seed=2))

    def test_it_differs_when_anything_that_it_refers_to_does(self):
        changes = [("return 2", "return 4"), ('"d"', '"z"'), ("int = 1", "int = 5"), ("=3", "=6")]
        sources = [SOURCE, *(SOURCE.replace(*change) for change in changes)]
        self.assertEqual(len(set(map(digest, sources))), len(sources))
