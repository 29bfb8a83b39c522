"""How a pool groups calls and knows them again. test/integration/pool has the real runs."""

import os
import subprocess
import sys
import unittest

from meseta._pool_calls import RUN_BYTES, TRIAL_SECONDS, Function, Queue, Run, Submitted, Task

FUNCTION = Function(b"", b"", None)


def queue_of(count, arguments=b""):
    queue = Queue()
    for _ in range(count):
        call = Submitted()
        call.function, call.arguments = FUNCTION, arguments
        queue.calls.append(call)
    return queue


def sizes(queue, slots, now=0):
    return [len(group) for group in queue.take(slots, now)]


class Grouping(unittest.TestCase):
    def test_few_calls_get_a_task_each_at_once(self):
        self.assertEqual(sizes(queue_of(8), slots=4), [1] * 8)

    def test_many_calls_wait_for_trials_until_those_prove_long(self):
        queue = queue_of(100)
        self.assertEqual(sizes(queue, slots=2), [1, 1])
        queue.tasks = {Task(Run("", 0), index, [], started_at=10) for index in range(2)}
        self.assertEqual(sizes(queue, slots=2, now=11), [])
        self.assertEqual(sizes(queue, slots=2, now=11 + TRIAL_SECONDS), [1] * 98)

    def test_short_calls_fill_whole_rounds_of_the_slots(self):
        for seconds, expected in ((0, [100] * 2), (0.1, [50] * 4), (1, [1] * 200)):
            queue = queue_of(200)
            queue.note(seconds, 1)
            self.assertEqual(sizes(queue, slots=2), expected)

    def test_large_inputs_go_in_several_runs(self):
        queue = queue_of(10, bytes(RUN_BYTES // 4))
        queue.note(0, 1)
        self.assertEqual([sum(sizes(queue, slots=1)) for _ in range(4)], [4, 4, 2, 0])


PROGRAM = """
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
        self.assertEqual(digest(PROGRAM), digest(f"# A comment.\n{PROGRAM}", seed=2))

    def test_it_differs_when_anything_that_it_refers_to_does(self):
        changes = [("return 2", "return 4"), ('"d"', '"z"'), ("int = 1", "int = 5"), ("=3", "=6")]
        sources = [PROGRAM, *(PROGRAM.replace(*change) for change in changes)]
        self.assertEqual(len(set(map(digest, sources))), len(sources))
