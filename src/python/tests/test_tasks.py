"""Which statuses reach the author, and when the driver asks about a task."""

import math
import unittest

from meseta._tasks import KnownTasks, status_of


def status(state, uuid=None, **fields):
    source = {"source": "SOURCE_EXECUTOR", "uuid": uuid} if uuid else {"source": "SOURCE_MASTER"}
    return status_of({"task_id": {"value": "t"}, "state": f"TASK_{state}", **source, **fields})


class Statuses(unittest.TestCase):
    def setUp(self):
        self.tasks = KnownTasks(30)
        self.tasks.add("t", "a1", 0)

    def news(self, *statuses):
        return [self.tasks.record(each, 0) is not None for each in statuses]

    def test_repetitions_are_not_news_but_a_change_of_health_is(self):
        first, healthy = status("RUNNING", b"1"), status("RUNNING", b"2")
        news = self.news(first, first, status("RUNNING"), healthy)
        self.assertEqual(news, [True, False, False, True])

    def test_a_task_ends_once(self):
        end = status("FINISHED", b"1")
        self.assertEqual(self.news(end, end, status("GONE")), [True, False, False])
        self.assertEqual(self.tasks.states, {})

    def test_a_repeated_end_is_not_that_of_the_next_task_with_the_id(self):
        end = status("FAILED", b"1")
        self.news(end)
        self.tasks.add("t", "a1", 0)
        self.assertEqual(self.news(end, status("FAILED", b"2")), [False, True])

    def test_a_task_that_runs_after_its_reported_end_is_killed(self):
        self.assertEqual(self.news(status("LOST"), status("RUNNING")), [True, False])
        self.assertEqual(self.tasks.kill_for(status("RUNNING")), {"task_id": {"value": "t"}})

    def test_a_task_is_lost_after_30_s_without_its_agent_and_only_once(self):
        def told(state, now):
            news = self.tasks.record(status(state), now)
            return news and (news.state, news.is_lost, news.was_lost)

        self.assertEqual(told("UNREACHABLE", 0), ("TASK_UNREACHABLE", False, False))
        self.assertIsNone(told("UNREACHABLE", 29))
        self.assertEqual(len(self.tasks.questions.due(30)), 1)
        self.assertEqual(told("UNREACHABLE", 30), ("TASK_LOST", True, False))
        self.assertEqual((self.tasks.states, self.tasks.is_taken("t")), ({}, True))
        self.assertEqual(told("GONE_BY_OPERATOR", 40), ("TASK_GONE_BY_OPERATOR", False, True))
        self.assertEqual(self.tasks.questions.due(1000), [])

    def test_a_task_with_a_volume_is_never_lost_nor_one_whose_author_waits_for_ever(self):
        for seconds, has_volume in ((30, True), (math.inf, False)):
            tasks = KnownTasks(seconds)
            tasks.add("t", "a1", 0, has_volume)
            for now in (0, 1e6):
                tasks.record(status("UNREACHABLE"), now)
            self.assertEqual(tasks.states, {"t": "TASK_UNREACHABLE"})

    def test_the_copy_of_an_end_stands_in_if_the_real_one_was_acknowledged(self):
        self.assertEqual(self.news(status("FINISHED", executor_id={"value": "e"})), [False])
        forgotten = status("GONE", reason="REASON_RECONCILIATION")
        self.assertEqual(self.tasks.record(forgotten, 0).state, "TASK_FINISHED")

    def test_a_real_end_follows_a_loss_that_the_master_has_reported(self):
        self.assertEqual(self.news(status("GONE"), status("FINISHED", b"1")), [True, True])

    def test_the_loss_of_an_agent_causes_questions_about_its_tasks(self):
        self.tasks.add("other", "a2", 0)
        self.news(status("RUNNING"))
        self.tasks.questions.doubt_agent("a1")
        self.assertEqual(
            [each["task_id"] for each in self.tasks.questions.due(1)], [{"value": "t"}]
        )

    def test_a_kill_is_repeated_if_the_master_reports_the_task_alive(self):
        self.tasks.note_kill("t", {"the": "kill"}, 0)
        self.assertIsNone(self.tasks.kill_for(status("RUNNING", b"1")))
        self.assertEqual(self.tasks.kill_for(status("RUNNING")), {"the": "kill"})

    def test_questions_are_repeated_with_growing_pauses_until_the_answer(self):
        self.assertEqual(
            [now for now in range(31) if self.tasks.questions.due(now)], [15, 16, 18, 22, 30]
        )
        self.tasks.record(status("RUNNING"), 31)
        self.assertEqual(self.tasks.questions.due(900), [])
        self.tasks.questions.doubt_all()
        named = {"task_id": {"value": "t"}, "agent_id": {"value": "a1"}}
        self.assertEqual(self.tasks.questions.due(900), [named])
