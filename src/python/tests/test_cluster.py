"""Frameworks on the real cluster in MESETA_NATS_URL. `npm test -- python` starts one."""

import asyncio
import os
import signal
import threading
import unittest
import uuid

from meseta import Driver, MesetaError, Need, Scheduler

NEED = Need(cpus=0.1, mem=16)


class Recorder(Scheduler):
    """Lets a test wait for callbacks."""

    def __init__(self):
        self.offers, self.updates, self.others = asyncio.Queue(), asyncio.Queue(), asyncio.Queue()

    def on_offers(self, driver, offers):
        for offer in offers:
            self.offers.put_nowait(offer)

    async def on_update(self, driver, status):
        await self.updates.put(status)

    def on_unsatisfiable(self, driver, need, reason):
        self.others.put_nowait((need, reason))

    def on_event(self, driver, event):
        self.others.put_nowait(event)


class OnCluster(unittest.IsolatedAsyncioTestCase):
    def start(self, scheduler=None, needs=None, **options):
        self.assertIn("MESETA_NATS_URL", os.environ, "these tests need a cluster")
        self.heard = scheduler or Recorder()
        driver = Driver(self.heard, "test", **options)
        driver.want(needs or {NEED: 1})
        self.serving = serving = asyncio.create_task(driver.serve())

        async def end():
            driver.teardown()
            if not serving.done():
                await serving

        self.addAsyncCleanup(end)
        return driver

    async def next(self, queue):
        """Fails at once if the driver does."""
        getting = asyncio.ensure_future(queue.get())
        await asyncio.wait([getting, self.serving], timeout=120, return_when="FIRST_COMPLETED")
        if getting.cancel():
            self.fail(f"no callback came: {self.serving}")
        return getting.result()

    async def launch(self, driver, command, need=NEED, **fields):
        offer = await self.next(self.heard.offers)
        driver.want({})
        task = offer.task(need, command, **fields)
        driver.launch(offer, [task])
        return task["task_id"]["value"]

    async def reach(self, state):
        while (status := await self.next(self.heard.updates)).state != state:
            self.assertFalse(status.is_terminal, status)
        return status

    async def test_a_task_gets_its_port_and_variables_and_reports_each_state(self):
        need = Need(cpus=0.1, mem=16, ports=1)
        driver = self.start(needs={need: 1})
        command = ["/bin/sh", "-c", '[ "$PORT0" -gt 0 ] && [ "$WORD" = "a b" ]']
        await self.launch(driver, command, need, env={"WORD": "a b"})
        states = [(await self.next(self.heard.updates)).state for _ in range(3)]
        self.assertEqual(states, ["TASK_STARTING", "TASK_RUNNING", "TASK_FINISHED"])
        self.assertEqual(driver.tasks, {})
        self.assertTrue(self.heard.others.empty(), "the master drops none of the driver's calls")

    async def test_the_log_names_a_field_that_the_master_ignores(self):
        driver = self.start()
        with self.assertLogs("meseta", "WARNING") as logged:
            await self.launch(driver, "true", labels={"lables": [{"key": "misspelled"}]})
            self.assertEqual((await self.next(self.heard.others))["type"], "CALL_DROPPED")
        self.assertRegex(logged.output[0], "ignored a part of ACCEPT: .*lables")

    async def test_offers_fit_the_needs_and_an_impossible_need_is_reported(self):
        huge = Need(cpus=999, mem=16)
        self.start(needs={NEED: 2, huge: 1})
        need, reason = await self.next(self.heard.others)
        self.assertEqual(need, huge)
        self.assertIn("999", reason)
        self.assertIs((await self.next(self.heard.offers)).fits(NEED), True)

    async def test_a_malformed_launch_ends_the_task_and_names_the_field(self):
        driver = self.start()
        await self.launch(driver, "true", labels="wrong")
        status = await self.reach("TASK_ERROR")
        self.assertIn("labels", status.message)
        self.assertFalse(status.is_lost)

    async def test_a_value_that_cannot_be_sent_fails_only_its_task(self):
        driver = self.start(needs={NEED: 2})
        while (offer := await self.next(self.heard.offers)).left("cpus") < 2 * NEED.cpus:
            driver.decline(offer, refuse_seconds=0)
        odd = offer.task(NEED, "true", task_id="odd", env={"PAGES": {1, 2}})
        driver.launch(offer, [odd, offer.task(NEED, "true", task_id="good")])
        status = await self.reach("TASK_ERROR")
        self.assertEqual(status.task_id, "odd")
        self.assertIn("'set'", status.message)
        self.assertEqual((await self.reach("TASK_FINISHED")).task_id, "good")

    async def test_run_works_in_a_notebook_which_has_an_event_loop(self):
        class Brief(Scheduler):
            def on_subscribed(self, driver):
                driver.teardown()

        driver = Driver(Brief(), "notebook")
        driver.run()
        self.assertIsNotNone(driver.framework_id)

    async def test_an_interrupt_in_a_notebook_closes_the_driver(self):
        class Interrupting(Scheduler):
            def on_subscribed(self, driver):
                signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)

        # As a notebook does while a cell runs.
        former = signal.signal(signal.SIGINT, signal.default_int_handler)
        self.addCleanup(signal.signal, signal.SIGINT, former)
        with self.assertRaises(KeyboardInterrupt):
            Driver(Interrupting(), "notebook", failover_timeout=0).run()
        self.assertFalse([each for each in threading.enumerate() if "meseta" in each.name])

    async def test_a_launch_on_a_declined_offer_is_lost(self):
        driver = self.start()
        offer = await self.next(self.heard.offers)
        driver.decline(offer)
        driver.launch(offer, [offer.task(NEED, "true")])
        self.assertTrue((await self.reach("TASK_DROPPED")).is_lost)

    async def test_a_second_instance_learns_the_tasks_before_its_first_offer(self):
        framework_id = str(uuid.uuid4())
        task_id = await self.launch(self.start(framework_id=framework_id), "sleep 600")
        await self.reach("TASK_RUNNING")
        first = self.serving
        second = self.start(framework_id=framework_id)
        offer = await self.next(self.heard.offers)
        self.assertEqual(second.tasks, {task_id: "TASK_RUNNING"})
        with self.assertRaises(MesetaError) as raised:
            await first
        self.assertEqual(raised.exception.code, "FRAMEWORK_FAILED_OVER")
        second.launch(offer, [offer.task(NEED, "true", task_id=task_id)])
        self.assertIn("choose a new id", (await self.reach("TASK_ERROR")).message)
        second.kill(task_id, grace_seconds=0.5)
        await self.reach("TASK_KILLED")

    async def test_an_update_whose_callback_fails_goes_to_the_next_instance(self):
        class Failing(Recorder):
            def on_update(self, driver, status):
                if status.is_terminal:
                    raise KeyError("the database is down")

        driver = self.start(Failing())
        task_id = await self.launch(driver, "true")
        with self.assertRaisesRegex(KeyError, "database"):
            await self.serving
        self.start(framework_id=driver.framework_id)
        self.assertEqual((await self.reach("TASK_FINISHED")).task_id, task_id)

    async def test_the_outcome_of_each_operation_arrives(self):
        driver = self.start(role="reserving")
        offer = await self.next(self.heard.offers)
        reservation = {"principal": driver.principal} if driver.principal else {}
        memory = {"name": "mem", "type": "SCALAR", "scalar": {"value": 1}}
        resources = {"resources": [{**memory, "role": "reserving", "reservation": reservation}]}
        operations = [
            {"type": kind, "id": {"value": kind}, kind.lower(): resources}
            for kind in ("RESERVE", "UNRESERVE")
        ]
        driver.accept([offer], operations)
        for _ in operations:
            event = await self.next(self.heard.others)
            self.assertEqual(
                event["update_operation_status"]["status"]["state"], "OPERATION_FINISHED"
            )

    async def test_a_refused_subscription_ends_the_driver(self):
        self.start(role="not a role")
        with self.assertRaises(MesetaError) as raised:
            await self.serving
        self.assertEqual(raised.exception.code, "INVALID_FRAMEWORK")
