"""What a user of `meseta.Pool` sees. pool-long.test.ts runs these on a cluster with 4 CPUs."""

import concurrent.futures as futures
import contextlib
import dataclasses
import fcntl
import io
import itertools
import json
import os
import pty
import signal
import subprocess
import sys
import tempfile
import threading
import time
import traceback
import unittest
from pathlib import Path
lazy import colorsys

import meseta

HERE = Path(__file__).parent
# Only the standard library, as on an agent.
PYTHON = os.path.realpath(sys.executable)


def pool(*arguments, **options):
    return meseta.Pool(*arguments, **{"python": PYTHON, **options})


def until(condition):
    deadline = time.monotonic() + int(os.environ.get("PATIENCE_SECONDS", "90"))
    while not condition():
        assert time.monotonic() < deadline, "waited in vain"
        time.sleep(0.05)


def command(*words):
    return subprocess.run(["meseta", *words], check=True, capture_output=True, text=True).stdout


def jobs():
    return json.loads(command("job", "ls", "-o", "json"))


def task_id(_=None):
    return os.environ["MESETA_JOB"], os.environ["MESETA_INDEX"]


def held(folder, name):
    """Notes its start, and returns when the file `go` exists."""
    with (folder / name).open("a") as starts:
        starts.write(f"{os.getpid()}\n")
    until((folder / "go").exists)
    return name


@dataclasses.dataclass
class Point:
    x: int


class RefusedError(Exception):
    def __init__(self, code, *, path):
        super().__init__(f"{path}: {code}")
        self.code, self.lock = code, threading.Lock()


class Scenario(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.folder.chmod(0o777)

    def go(self):
        (self.folder / "go").touch()

    def starts(self, name):
        path = self.folder / name
        return [int(each) for each in path.read_text().split()] if path.exists() else []

    def failure(self, future, code, pattern):
        with self.assertRaisesRegex(meseta.MesetaError, pattern) as caught:
            future.result()
        self.assertEqual(caught.exception.code, code)

    def start(self, source, **options):
        (self.folder / "program.py").write_text(source)
        words = [sys.executable, "-B", "program.py"]
        process = subprocess.Popen(words, cwd=self.folder, text=True, **options)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process


class Calls(Scenario):
    def test_closures_classes_and_lazy_imports_travel(self):
        step = 10
        with pool() as each:
            point = each.submit(lambda point, *, by: Point(point.x + by * step), Point(1), by=2)
            grey = each.submit(lambda: colorsys.rgb_to_hsv(1, 1, 1))
            self.assertEqual(point.result(), Point(21))
            self.assertEqual(grey.result(), (0, 0, 1))
        with self.assertRaisesRegex(RuntimeError, "after shutdown"):
            each.submit(abs, 1)
        until(lambda: jobs() == [])

    def test_short_calls_share_tasks_and_keep_their_order(self):
        with pool() as each:
            results = list(each.map(lambda a, b: (a + b, task_id()), range(5000), range(9999)))
        self.assertEqual([number for number, _ in results], list(range(0, 10000, 2)))
        self.assertLess(len({task for _, task in results}), 50)

    def test_chunks_and_a_buffer_take_an_endless_input(self):
        with pool() as each:
            squares = each.map(lambda x: x * x, itertools.count(), chunksize=3, buffersize=2)
            self.assertEqual(list(itertools.islice(squares, 7)), [0, 1, 4, 9, 16, 25, 36])
            squares.close()

    def test_modules_beside_the_program_and_sent_files_are_there(self):
        self.enterContext(contextlib.chdir(self.folder))
        Path("words.txt").write_text("sent")
        sys.path.append(str(HERE / "modules"))
        import texts

        with pool(send="words.txt", env={"WHO": "ann"}) as each:
            shouted = each.submit(texts.shout, "hi")
            read = each.submit(lambda: (Path("words.txt").read_text(), os.environ["WHO"]))
        self.assertEqual(shouted.result(), ("HI", 9, "Pool"))
        self.assertEqual(read.result(), ("sent", "ann"))

    def test_large_values_and_output_arrive(self):
        def repeat(data):
            print("to stdout")
            os.write(2, b"to stderr\n")
            return data * 10

        data, out, err = os.urandom(3_000_000), io.StringIO(), io.StringIO()
        with contextlib.redirect_stdout(out), contextlib.redirect_stderr(err), pool() as each:
            self.assertTrue(each.submit(repeat, data).result() == data * 10)
        self.assertEqual((out.getvalue(), err.getvalue()), ("to stdout\n", "to stderr\n"))


class Failures(Scenario):
    def test_an_exception_arrives_as_itself_with_its_traceback(self):
        def refuse(code):
            raise RefusedError(code, path="/a")

        with pool() as each:
            refused = each.submit(refuse, 7)
            missing = each.submit(open, "/missing")
            unsent = each.submit(len, threading.Lock())
            unreturned = each.submit(threading.Lock)
        error = refused.exception()
        self.assertEqual((type(error), str(error), error.code), (RefusedError, "/a: 7", 7))
        text = "".join(traceback.format_exception(error))
        self.assertIn('in refuse\n    raise RefusedError(code, path="/a")', text)
        self.assertEqual(missing.exception().filename, "/missing")
        for future in (unsent, unreturned):
            self.assertRegex(repr(future.exception()), "TypeError.*cannot pickle")

    def test_a_crash_fails_only_its_own_call(self):
        def check(number):
            return os._exit(3) if number == 20 else number

        with pool(1, retries=0) as each:
            calls = [each.submit(check, number) for number in range(40)]
        self.failure(calls.pop(20), "TASK_FAILED", "status 3")
        self.assertEqual([call.result() for call in calls], [*range(20), *range(21, 40)])

    def test_a_missing_python_says_so_without_a_retry(self):
        with pool(python="/bin/false", retries=100) as each:
            pattern = r"find no Python 3\.\d+ \(/bin/false: does not run\)"
            self.failure(each.submit(abs, 1), "NO_PYTHON", pattern)

    def test_an_input_beyond_the_limit_says_so(self):
        with pool() as each:
            large, small = each.submit(len, os.urandom(65 * 2**20)), each.submit(len, "abc")
        self.failure(large, "TOO_LARGE", "can send only 64 MiB")
        self.assertEqual(small.result(), 3)

    def test_a_wrong_field_is_refused_at_once(self):
        with self.assertRaisesRegex(meseta.MesetaError, "memory"):
            pool(memory=5)
        with self.assertRaisesRegex(meseta.MesetaError, r"(?<!-)send: nope does not exist$"):
            pool(send="nope")
        with self.assertRaisesRegex(TypeError, "leave out schedule"):
            pool(schedule="@daily")

    def test_a_run_that_an_operator_stops_fails_its_calls(self):
        with pool() as each:
            call = each.submit(held, self.folder, "a")
            until(lambda: self.starts("a"))
            [name] = [job["name"] for job in jobs() if job.get("running")]
            command("job", "stop", name)
            self.failure(call, "TASK_FAILED", "was stopped")


class Memory(Scenario):
    def test_a_kill_for_memory_says_so_without_a_retry(self):
        with pool(mem=64, limits={"mem": 64}, retries=100) as each:
            self.failure(each.submit(lambda: len(b"x" * 2**29)), "OUT_OF_MEMORY", "larger mem=")


class Waiting(Scenario):
    def test_a_waiting_call_can_be_cancelled_and_a_running_one_cannot(self):
        with pool(cpus=4) as each:
            calls = [each.submit(held, self.folder, name) for name in "ab"]
            until(lambda: any(call.running() for call in calls))
            running, waiting = sorted(calls, key=lambda call: not call.running())
            self.assertEqual((running.cancel(), waiting.cancel()), (False, True))
            self.assertEqual(futures.wait([waiting]).done, {waiting})
            self.assertRaises(TimeoutError, running.result, 0.01)
            until(lambda: any(job["last"]["progress"].get("stopped") for job in jobs()))
            self.go()
        self.assertEqual([path.name for path in self.folder.glob("?")], [running.result()])

    def test_results_come_as_they_are_completed(self):
        with pool() as each:
            slow, fast = each.submit(held, self.folder, "a"), each.submit(abs, -1)
            completed = futures.as_completed([slow, fast])
            self.assertIs(next(completed), fast)
            self.go()
            self.assertIs(next(completed), slow)

    def test_max_workers_holds_across_runs_and_shutdown_cancels_the_rest(self):
        each = pool(1)
        first = each.submit(held, self.folder, "a")
        until(first.running)
        second = each.submit(held, self.folder, "b")
        each.shutdown(wait=False, cancel_futures=True)
        until(second.cancelled)
        self.go()
        each.shutdown()
        self.assertEqual((first.result(), self.starts("b")), ("a", []))

    def test_a_map_that_fits_nowhere_says_so_and_times_out(self):
        with self.assertLogs("meseta") as logged, pool(cpus=1000) as each:
            results = each.map(abs, range(100), timeout=0.01)
            until(lambda: logged.output)
            self.assertRaises(TimeoutError, list, results)
        self.assertRegex(logged.output[0], "the pool waits: .*cpus")


PROGRAM = """
import dataclasses, fcntl, os, pathlib, signal, time, meseta
signal.signal(signal.SIGINT, signal.default_int_handler)
folder = pathlib.Path.cwd()

@dataclasses.dataclass
class Word:
    text: str

def work(name, known={{"x", "y", "z"}}):
    if not (folder / name).exists():
        fcntl.flock(os.open(folder / f"{{name}}.lock", os.O_CREAT), fcntl.LOCK_EX)
    with (folder / name).open("a") as starts:
        starts.write(f"{{os.getpid()}}\\n")
    while name.startswith("slow") and not (folder / "go").exists():
        time.sleep(0.05)
    return Word({result})

with meseta.Pool(name={name!r}) as pool:
    for word in pool.map(work, {inputs!r}):
        assert type(word) is Word
        print(word.text, flush=True)
"""


class Programs(Scenario):
    def run_program(self, inputs, name=None, result="name", above="", **options):
        source = above + PROGRAM.format(inputs=inputs, name=name, result=result)
        return self.start(source, stdout=subprocess.PIPE, **options)

    def halfway(self, name, **options):
        program = self.run_program(["a", "slow"], name, **options)
        self.assertEqual(program.stdout.readline(), "a\n")
        until(lambda: self.starts("slow"))
        return program

    def has_ended(self):
        """The process of the first slow call holds this lock."""
        with (self.folder / "slow.lock").open() as file, contextlib.suppress(BlockingIOError):
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            return True
        return False

    def test_ctrl_c_stops_the_runs_and_a_terminal_shows_the_progress(self):
        screen, terminal = pty.openpty()
        for descriptor in (screen, terminal):
            self.addCleanup(os.close, descriptor)
        options = {"stderr": terminal, "process_group": 0, "env": os.environ | {"TERM": "xterm"}}
        program, shown = self.halfway(None, **options), b""
        while b"1 of 2 calls done; 1 task runs" not in shown:
            shown += os.read(screen, 1000)
        os.killpg(program.pid, signal.SIGINT)
        self.assertEqual(program.wait(), -signal.SIGINT)
        until(self.has_ended)

    def test_the_runs_of_a_killed_program_end(self):
        self.halfway(None).kill()
        until(self.has_ended)
        until(lambda: jobs() == [])

    def test_a_named_pool_takes_over_results_and_running_calls(self):
        self.halfway("same").kill()
        again = self.run_program(["a", "b", "slow"], "same", above="# A new comment.\n")
        self.assertEqual([again.stdout.readline() for _ in "ab"], ["a\n", "b\n"])
        self.go()
        self.assertEqual((again.stdout.read(), again.wait()), ("slow\n", 0))
        self.assertEqual([len(self.starts(name)) for name in ("a", "b", "slow")], [1, 1, 1])
        until(lambda: jobs() == [])

    def test_a_changed_function_gets_no_old_results_and_stops_the_old_calls(self):
        self.halfway("changed").kill()
        again = self.run_program(["a", "slow"], "changed", result="name.upper()")
        self.assertEqual(again.stdout.readline(), "A\n")
        until(self.has_ended)
        self.go()
        self.assertEqual((again.stdout.read(), again.wait()), ("SLOW\n", 0))

    def test_after_ctrl_c_a_named_pool_repeats_only_what_was_stopped(self):
        first = self.halfway("stopped", stderr=subprocess.DEVNULL)
        first.send_signal(signal.SIGINT)
        first.wait()
        until(self.has_ended)
        self.go()
        again = self.run_program(["a", "slow"], "stopped", stderr=subprocess.PIPE)
        printed, notes = again.communicate()
        self.assertEqual((printed, again.returncode), ("a\nslow\n", 0))
        self.assertRegex(notes, r"reuses results .* up to \d+ min old.* another name")
        self.assertEqual([len(self.starts(name)) for name in ("a", "slow")], [1, 2])


if __name__ == "__main__":
    unittest.main()
