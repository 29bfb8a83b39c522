"""What an author uses: the callbacks of a framework, and the driver that runs them."""

import asyncio
import inspect
import os
import time
from collections.abc import Awaitable, Iterable, Mapping, Sequence
from itertools import batched
from pathlib import Path
from types import MappingProxyType

from . import _running
from ._broker import Broker
from ._files import TaskFiles
from ._launcher import Launcher
from ._launches import id_of
from ._login import Login, TlsFiles
from ._messages import Document, log
from ._needs import Need
from ._offers import Offer, OfferReader
from ._old_tasks import OldTasks
from ._questions import PASSING_SECONDS, Questions
from ._session import Session
from ._tasks import KnownTasks, Status, status_of
from ._wants import Wants

FAILOVER_SECONDS = 60
# The scheduler replaces a service 90 s after its host fails, and up to 5 minutes after a crash.
SERVICE_FAILOVER_SECONDS = 600
RECONCILE_PART = 1000
OPEN_OPERATIONS = ("OPERATION_PENDING", "OPERATION_RECOVERING", "OPERATION_UNREACHABLE")
# Calls are sent only while the event loop is free, so a backlog of events must let it run.
BUSY_SECONDS_MAX = 0.005

type Done = Awaitable[None] | None


class Scheduler:
    """Override the callbacks that you need, with `def` or `async def`. They run one at a time."""

    def on_subscribed(self, driver: Driver) -> Done:
        """The master has accepted the framework, for the first time or again."""
        return None

    def on_disconnected(self, driver: Driver, reason: str) -> Done:
        """All offers are void. The driver subscribes again."""
        return None

    def on_offers(self, driver: Driver, offers: list[Offer]) -> Done:
        """Answer each with `launch`, `accept` or `decline`, now or soon."""
        driver.decline(offers)
        return None

    def on_rescinded(self, driver: Driver, offer_id: str) -> Done:
        """An offer that you have kept is void."""
        return None

    def on_update(self, driver: Driver, status: Status) -> Done:
        """News of a task. The driver acknowledges it when this has returned."""
        return None

    def on_unsatisfiable(self, driver: Driver, need: Need, reason: str) -> Done:
        """No agent can ever run a task that you want."""
        log.warning("no agent can run a task: %s", reason)
        return None

    def on_message(self, driver: Driver, agent_id: str, executor_id: str, data: bytes) -> Done:
        """An executor has sent a message."""
        return None

    def on_event(self, driver: Driver, event: Document) -> Done:
        """Any other event, such as INVERSE_OFFERS, MESSAGE or UPDATE_OPERATION_STATUS."""
        return None


class Driver:
    """Runs one framework. Its calls return at once, and callbacks report their results.

    Call them from the thread of its event loop, inside or outside callbacks.
    """

    def __init__(
        self,
        scheduler: Scheduler,
        name: str,
        *,
        framework_id: str | None = None,
        reuse_id: bool = True,
        role: str | None = None,
        user: str | None = None,
        failover_timeout: float | None = None,
        lost_after_seconds: float = 30,
        tasks: Mapping[str, str] | None = None,
        capabilities: Iterable[str] = (),
        info: Document | None = None,
        servers: str | Sequence[str] | None = None,
        credentials: str | Path | None = None,
        tls: TlsFiles | None = None,
        cluster: str | None = None,
    ) -> None:
        if not isinstance(scheduler, Scheduler):
            raise TypeError(f"expected an instance of a subclass of Scheduler, not {scheduler!r}")
        for attribute in dir(scheduler):
            if attribute.startswith("on_") and not hasattr(Scheduler, attribute):
                log.warning("the driver never calls %s: is its name misspelled?", attribute)
        if not isinstance(lost_after_seconds, int | float) or not lost_after_seconds >= 0:
            expected = "a number from 0 up or math.inf"
            raise ValueError(f"lost_after_seconds must be {expected}, not {lost_after_seconds!r}")
        env = os.environ
        if failover_timeout is None:
            is_service = bool(env.get("MESETA_SERVICE"))
            failover_timeout = SERVICE_FAILOVER_SECONDS if is_service else FAILOVER_SECONDS
        self._scheduler = scheduler
        self._info: Document = {
            "name": name,
            "role": role or env.get("MESETA_FRAMEWORK_ROLE") or "*",
            "user": user or env.get("MESETA_FRAMEWORK_USER") or "nobody",
            "failover_timeout": failover_timeout,
            "checkpoint": True,
            "capabilities": [
                {"type": each}
                for each in sorted({"GPU_RESOURCES", "PARTITION_AWARE", *capabilities})
            ],
            **(info or {}),
        }
        if "roles" in self._info:
            del self._info["role"]
        if owner := env.get("MESETA_FRAMEWORK_OWNER"):
            labels = self._info.get("labels", {}).get("labels", [])
            self._info["labels"] = {"labels": [*labels, {"key": "meseta.owner", "value": owner}]}
        framework_id = framework_id or env.get("MESETA_FRAMEWORK_ID") or None
        self._reuse_id = reuse_id
        self._login = Login(servers, credentials, cluster, tls)
        self._broker = Broker(self._login, self._login.cluster, framework_id)
        self._session = Session(self._broker, self._subscription)
        self.files = TaskFiles(self._broker)
        """The output and the files of its tasks."""
        self._tasks = KnownTasks(lost_after_seconds)
        self._operations = Questions("operation_id")
        self._launcher = Launcher(self._broker, self._session, self._tasks)
        for task_id, agent_id in (tasks or {}).items():
            self._tasks.add(task_id, agent_id, 0)
        self._old_tasks = OldTasks(may_exist=framework_id is not None)
        self._reader = OfferReader()
        self._wants = Wants(self._info.get("roles") or [self._info["role"]], self._session.send)
        self._has_started = False

    @property
    def framework_id(self) -> str | None:
        """Known from the first callback on."""
        return self._broker.framework_id

    @property
    def principal(self) -> str | None:
        """What its reservations and volumes must name. Known from the first callback on."""
        return self._info.get("principal") or self._login.token.get("name")

    @property
    def tasks(self) -> Mapping[str, str]:
        """The state of each task that has not ended, by its id. It changes with them."""
        return MappingProxyType(self._tasks.states)

    def run(self) -> None:
        """Runs `serve` in a new event loop. SIGINT and SIGTERM close the driver, and exit.

        In a notebook, that loop has its own thread, and an interrupt closes the driver.
        """
        _running.run(self.serve)

    async def serve(self) -> None:
        """Returns after `teardown` or `close`. Raises MesetaError, or what a callback raises."""
        if self._has_started:
            raise RuntimeError("a driver runs only once")
        self._has_started = True
        running: list[asyncio.Task[None]] = []
        try:
            await self._broker.connect()
            if self._login.token.get("name") == self.framework_id:
                self._old_tasks.are_known = False
            running.append(asyncio.create_task(self._broker.stay_connected()))
            running.append(asyncio.create_task(self._handle_events()))
            done, _ = await asyncio.wait(running, return_when=asyncio.FIRST_COMPLETED)
            done.pop().result()
        finally:
            self.files._close()
            for task in running[1:]:
                task.cancel()
            self._session.disconnect()
            await self._broker.flush()
            for task in running[:1]:
                task.cancel()
            await asyncio.gather(*running, return_exceptions=True)
            await self._broker.close()

    def teardown(self) -> None:
        """Ends the framework and kills its tasks. No callback follows."""
        self._session.tear_down()

    def close(self) -> None:
        """Disconnects. Another instance may take over the tasks within the failover time-out."""
        if not self._session.is_ending:
            self._session.end()

    def want(self, needs: Mapping[Need, int | None], *, whole_offers: bool = False) -> None:
        """Says how many tasks of each kind you want to launch. Offers stop while you want none.

        A count of None stands for as many as fit. With `whole_offers`, offers are not cut to size.
        """
        self._wants.replace(needs, whole_offers=whole_offers)

    def revive(self) -> None:
        """Asks for the resources that you have declined, unless you want no tasks."""
        self._wants.revive()

    def launch(
        self, offer: Offer, tasks: Document | Iterable[Document], *, refuse_seconds: float = 5
    ) -> None:
        """Launches tasks, if there are any, and declines the rest of the offer."""
        if infos := [tasks] if isinstance(tasks, dict) else list(tasks):
            launch = {"type": "LAUNCH", "launch": {"task_infos": infos}}
            self.accept([offer], [launch], refuse_seconds=refuse_seconds)
        else:
            self.decline([offer], refuse_seconds=refuse_seconds)

    def accept(
        self, offers: Sequence[Offer], operations: Iterable[Document], *, refuse_seconds: float = 5
    ) -> None:
        """Applies operations to offers of one agent, and declines the rest.

        A task that is malformed or too large ends with TASK_ERROR, and the others start.
        """
        body: Document = {
            "offer_ids": [{"value": offer.id} for offer in offers],
            "operations": list(operations),
            "filters": {"refuse_seconds": refuse_seconds},
        }
        self._launcher.accept(body)
        for operation in body["operations"]:
            if isinstance(operation, dict) and (name := id_of(operation, "id")):
                self._operations.plan(name, offers[0].agent_id, self._session.now + PASSING_SECONDS)

    def decline(self, offers: Offer | Iterable[Offer], *, refuse_seconds: float = 5) -> None:
        """The resources are not offered again for `refuse_seconds`, or until you want more."""
        offers = [offers] if isinstance(offers, Offer) else offers
        self._decline((offer.id for offer in offers), refuse_seconds)

    def kill(self, task_id: str, *, grace_seconds: float | None = None) -> None:
        """One call is enough: the driver repeats it if it may have been lost."""
        kill: Document = {"task_id": {"value": task_id}}
        if grace_seconds is not None:
            kill["kill_policy"] = {"grace_period": {"nanoseconds": round(grace_seconds * 1e9)}}
        self._tasks.note_kill(task_id, kill, self._session.now)
        self._session.send("KILL", kill)

    def message(self, agent_id: str, executor_id: str, data: bytes | str) -> None:
        """Sends bytes, or a text in UTF-8, to an executor, at most once."""
        ids = {"agent_id": {"value": agent_id}, "executor_id": {"value": executor_id}}
        self.call("MESSAGE", {**ids, "data": data.encode() if isinstance(data, str) else data})

    def call(self, kind: str, body: Document | None = None) -> None:
        """Sends any other call of the scheduler API, once. The log has a refusal."""
        if kind == "SUBSCRIBE":
            raise ValueError("the driver subscribes by itself")
        if kind == "RECONCILE":
            self._tasks.note_asked()
        if kind == "ACCEPT":
            self._launcher.accept(body or {})
        elif not self._session.send(kind, body):
            log.warning("dropped %s: the framework is not subscribed", kind)

    def _subscription(self) -> Document:
        return {
            "framework_info": {**self._info, "id": {"value": self.framework_id}},
            **self._wants.subscription(),
            "compact_offers": {},
            "reuse_id": self._reuse_id,
            "report_dropped_calls": True,
        }

    def _decline(self, offer_ids: Iterable[str], refuse_seconds: float) -> None:
        for body in self._reader.declines(offer_ids):
            body["filters"] = {"refuse_seconds": refuse_seconds}
            self._session.send("DECLINE", body, wants_answer=False)

    async def _handle_events(self) -> None:
        rested_at = time.monotonic()
        while (event := await self._session.next()) is not None:
            await self._handle(event)
            await self._report_refused()
            if time.monotonic() - rested_at > BUSY_SECONDS_MAX:
                await asyncio.sleep(0)
                rested_at = time.monotonic()

    async def _report_refused(self) -> None:
        # Only those so far: a callback that launches a wrong task again must not block the loop.
        for _ in range(len(self._launcher.refused)):
            if self._session.is_ending:
                return
            status, is_known = self._launcher.refused.popleft()
            if is_known:
                await self._on_status(status)
            else:
                await _finished(self._scheduler.on_update(self, status))

    async def _handle(self, event: Document) -> None:
        scheduler, session = self._scheduler, self._session
        match event.get("type"):
            case "UPDATE":
                await self._on_status(status_of(event["update"]["status"]))
            case "OFFERS":
                offers = self._reader.read(event["offers"])
                if offers is None:
                    session.lose("an event with offers was lost")
                else:
                    await self._offer(offers)
            case "ANSWER":
                await self._on_answer(event["call"], event["answer"])
            case "TICK":
                self._wants.renew_gangs(session.now)
                self._reconcile()
                await self._offer([])
            case "SUBSCRIBED":
                log.info("subscribed as %s", self.framework_id)
                self._reader = OfferReader()
                self._old_tasks.begin(session.now)
                self._tasks.questions.doubt_all()
                self._operations.doubt_all()
                self._reconcile()
                self._wants.repeat()
                await _finished(scheduler.on_subscribed(self))
            case "DISCONNECTED":
                await _finished(scheduler.on_disconnected(self, event["reason"]))
            case "RESCIND":
                offer_id = event["rescind"]["offer_id"]["value"]
                if self._old_tasks.held.pop(offer_id, None) is None:
                    await _finished(scheduler.on_rescinded(self, offer_id))
            case "UPDATE_OPERATION_STATUS":
                status = event["update_operation_status"]["status"]
                self._record_operation(status)
                await _finished(scheduler.on_event(self, event))
                if "uuid" in status:
                    ids = {
                        key: status[key] for key in ("agent_id", "operation_id") if key in status
                    }
                    body = {**ids, "uuid": status["uuid"]["value"]}
                    session.send("ACKNOWLEDGE_OPERATION_STATUS", body, wants_answer=False)
            case "FAILURE" if "executor_id" not in event["failure"]:
                for questions in (self._tasks.questions, self._operations):
                    questions.doubt_agent(id_of(event["failure"], "agent_id"))
                await _finished(scheduler.on_event(self, event))
            case "MESSAGE":
                message = event["message"]
                sender = message["agent_id"]["value"], message["executor_id"]["value"]
                await _finished(scheduler.on_message(self, *sender, message["data"]))
                await _finished(scheduler.on_event(self, event))
            case "CALL_DROPPED":
                _log_dropped(event["call_dropped"])
                await _finished(scheduler.on_event(self, event))
            case _:
                await _finished(scheduler.on_event(self, event))

    def _reconcile(self) -> None:
        now = self._session.now
        parts = batched(self._tasks.questions.due(now), RECONCILE_PART, strict=False)
        for tasks in (*parts, *self._old_tasks.questions(now)):
            self._session.send("RECONCILE", {"tasks": tasks}, wants_answer=False)
        for part in batched(self._operations.due(now), RECONCILE_PART, strict=False):
            self._session.send("RECONCILE_OPERATIONS", {"operations": part}, wants_answer=False)

    def _record_operation(self, status: Document) -> None:
        name = id_of(status, "operation_id")
        if name and status["state"] in OPEN_OPERATIONS:
            agent_id = id_of(status, "agent_id")
            self._operations.plan(name, agent_id, self._session.now + PASSING_SECONDS)
        else:
            self._operations.cancel(name)

    async def _offer(self, offers: list[Offer]) -> None:
        if offers := self._old_tasks.admit(offers, self._session.now):
            await _finished(self._scheduler.on_offers(self, offers))

    async def _on_status(self, status: Status) -> None:
        if status.task_id == self._old_tasks.last_id:
            # The questions go on until the author has the ends of the old tasks.
            self._old_tasks.are_known |= not self._tasks.awaits_end
            await self._offer([])
            return
        self.files._note(status)
        news = self._tasks.record(status, self._session.now)
        if kill := self._tasks.kill_for(news or status):
            self._session.send("KILL", kill)
        if news is not None:
            await _finished(self._scheduler.on_update(self, news))
        if "uuid" in status.document:
            body = {key: status.document[key] for key in ("agent_id", "task_id", "uuid")}
            self._session.send("ACKNOWLEDGE", body, wants_answer=False)

    async def _on_answer(self, call: Document, answer: Document) -> None:
        kind, error = call["type"], answer.get("error", {})
        reasons: dict[Need, str] = {}
        for each in answer.get("unsatisfiable", ()):
            request = call["request"]["requests"][each["index"]]
            for need in self._wants.needs_behind(request):
                reasons.setdefault(need, each["reason"])
        for need, reason in reasons.items():
            await _finished(self._scheduler.on_unsatisfiable(self, need, reason))
        code = error.get("code")
        if kind == "ACCEPT" and code == "INVALID_MESSAGE":
            self._launcher.repeat(call["accept"], error)
        elif kind == "ACCEPT" and code == "NO_LEADER":
            self._decline((each["value"] for each in call["accept"]["offer_ids"]), 5)
        # After these, a new subscription or the status of a task says what has happened.
        elif code not in (None, "NO_LEADER", "OFFER_STALE"):
            log.error("the master refused %s: %s", kind, error["message"])


def _log_dropped(dropped: Document) -> None:
    # Other codes also occur in a normal failover.
    is_mistake = dropped["code"].startswith("INVALID_") or dropped["code"] == "DENIED"
    write = log.warning if is_mistake else log.info
    what = "ignored a part of" if dropped.get("partial") else "dropped"
    write("the master %s %s: %s", what, dropped.get("call", "a call"), dropped["message"])


async def _finished(result: Done) -> None:
    if inspect.isawaitable(result):
        await result
