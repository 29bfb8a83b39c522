"""A framework that runs a command COUNT times, each with its number in INDEX.

    pip install -r requirements.txt
    python framework.py NAME COUNT COMMAND

Meseta's docs/develop/scheduler-api.md explains each step. As a service or job with its own login,
it takes its id, its role and its user from the environment (docs/develop/task-logins.md).
"""

import asyncio
import os
import signal
import sys
import time
import uuid
from collections import deque

from broker import Broker, Failure

TASK_SIZE = {"cpus": 0.25, "mem": 32}
# SUBSCRIBE would fail again with these errors.
FINAL_ERRORS = {"DENIED", "FRAMEWORK_REMOVED", "INVALID_FRAMEWORK", "INVALID_MESSAGE"}
# The command is not to blame for these.
LOST_STATES = {"TASK_DROPPED", "TASK_GONE", "TASK_GONE_BY_OPERATOR", "TASK_KILLED", "TASK_UNKNOWN"}
# How long to wait for an unreachable agent.
UNREACHABLE_SECONDS = 30


class Framework:
    def __init__(self, broker, name, count, command):
        self.broker = broker
        self.name = name
        self.command = command
        self.waiting = deque(range(count))  # the indexes that need a task
        self.launched = {}  # by task id: index and agent_id, until the task has ended
        self.stream_id = None  # of the current subscription
        self.greeted = False  # whether it has had its SUBSCRIBED event
        self.epoch = 0  # of the master that accepted it
        self.patience = 0  # the longest silence of that master, in seconds
        self.heard_at = 0
        self.exit_code = None  # set to stop

    async def run(self):
        while self.exit_code is None:
            if self.stream_id is None:
                await self.subscribe()
            event = await self.broker.next_event()
            if event is not None:
                await self.on_event(event)
            elif time.monotonic() - self.heard_at > self.patience:
                self.lose_subscription("the master is silent")
            if not self.waiting and not self.launched:
                self.exit_code = 0
        await self.tear_down()
        return self.exit_code

    async def subscribe(self):
        info = {
            "id": {"value": self.broker.framework_id},
            "name": self.name,
            "role": os.environ.get("MESETA_FRAMEWORK_ROLE", "*"),
            "user": os.environ.get("MESETA_FRAMEWORK_USER", "nobody"),
            "checkpoint": True,
            "failover_timeout": 600,
            "capabilities": [{"type": "PARTITION_AWARE"}, {"type": "GPU_RESOURCES"}],
        }
        if owner := os.environ.get("MESETA_FRAMEWORK_OWNER"):
            info["labels"] = {"labels": [{"key": "meseta.owner", "value": owner}]}
        self.stream_id = None
        subscribe = {"framework_info": info, "reuse_id": self.epoch == 0}
        answer = await self.broker.request(self.call("SUBSCRIBE", subscribe))
        if error := answer.get("error"):
            if error["code"] in FINAL_ERRORS:
                raise Failure(error["message"])
            print(f"cannot subscribe yet: {error['message']}")
            return
        self.stream_id = answer["stream_id"]
        self.epoch = answer["epoch"]
        self.patience = 3 * answer["subscribed"]["heartbeat_interval_seconds"]
        self.heard_at = time.monotonic()
        self.greeted = False
        print(f"subscribed in epoch {self.epoch}")

    def lose_subscription(self, reason):
        if self.stream_id is not None:
            print(f"subscribing again: {reason}")
        self.stream_id = None

    async def on_event(self, event):
        if event["type"] == "RECONNECTED":
            self.lose_subscription("the connection was interrupted")
        elif event["type"] == "LEADER_ELECTED" and event["epoch"] > self.epoch:
            self.lose_subscription("another master leads")
        # Other events may come from a former leader, or be meant for another instance.
        if self.stream_id is None or event.get("stream_id") != self.stream_id:
            return
        self.heard_at = time.monotonic()
        match event["type"]:
            case "SUBSCRIBED" if self.greeted:
                self.lose_subscription("events were lost")
            case "SUBSCRIBED":
                self.greeted = True
                await self.send("RECONCILE", {"tasks": []})
            case "HEARTBEAT":
                await self.reconcile()
            case "OFFERS":
                for offer in event["offers"]["offers"]:
                    await self.on_offer(offer)
            case "UPDATE":
                await self.on_update(event["update"]["status"])
            case "ERROR" if event["error"].get("code") == "RATE_LIMITED":
                self.lose_subscription("calls were dropped")
            case "ERROR":
                raise Failure(event["error"]["message"])

    async def reconcile(self):
        """Only a task that is named gets an answer if its launch was lost."""
        tasks = [
            {"task_id": {"value": task_id}, "agent_id": agent_id}
            for task_id, (_, agent_id) in self.launched.items()
        ]
        if tasks:
            await self.send("RECONCILE", {"tasks": tasks})

    async def on_offer(self, offer):
        room = min(int(amount_in(offer, name) / size) for name, size in TASK_SIZE.items())
        tasks = []
        while self.waiting and len(tasks) < room:
            tasks.append(self.new_task(self.waiting.popleft(), offer["agent_id"]))
        if not self.waiting:
            await self.send("SUPPRESS", {})
        if tasks:
            launch = {"type": "LAUNCH", "launch": {"task_infos": tasks}}
            await self.send("ACCEPT", {"offer_ids": [offer["id"]], "operations": [launch]})
        else:
            await self.send("DECLINE", {"offer_ids": [offer["id"]]})

    def new_task(self, index, agent_id):
        # Each attempt has its own id, so a late update cannot be mistaken for that of another.
        task_id = f"{index}-{uuid.uuid4()}"
        self.launched[task_id] = (index, agent_id)
        return {
            "name": f"{self.name}-{index}",
            "task_id": {"value": task_id},
            "agent_id": agent_id,
            "resources": [
                {"name": name, "type": "SCALAR", "scalar": {"value": size}}
                for name, size in TASK_SIZE.items()
            ],
            "command": {
                "value": self.command,
                "environment": {"variables": [{"name": "INDEX", "value": str(index)}]},
            },
        }

    async def on_update(self, status):
        task_id, state = status["task_id"]["value"], status["state"]
        if task_id in self.launched:
            index, _ = self.launched[task_id]
            # Reconciliation mostly repeats what is known.
            if "uuid" in status or state != "TASK_RUNNING":
                print(f"task {index}: {state} {status.get('message', '')}".rstrip())
            if state == "TASK_FINISHED":
                del self.launched[task_id]
            elif state in ("TASK_FAILED", "TASK_ERROR"):
                self.exit_code = 1
            elif is_lost(status):
                del self.launched[task_id]
                self.waiting.append(index)
                await self.send("REVIVE", {})
        elif state == "TASK_RUNNING":
            # An earlier instance launched it, or it was replaced already.
            await self.send("KILL", {"task_id": status["task_id"]})
        if "uuid" in status:
            fields = ("agent_id", "task_id", "uuid")
            await self.send("ACKNOWLEDGE", {field: status[field] for field in fields})

    async def tear_down(self):
        """Ends the framework and kills its tasks. The leader may change meanwhile."""
        if self.epoch == 0:
            return
        for _ in range(10):
            answer = await self.broker.request(self.call("TEARDOWN"))
            code = answer.get("error", {}).get("code")
            if code in (None, "FRAMEWORK_REMOVED"):
                print("torn down")
                return
            if code in ("NOT_SUBSCRIBED", "UNKNOWN_FRAMEWORK"):
                await self.subscribe()
            elif code == "NO_LEADER":
                await asyncio.sleep(2)
            else:
                raise Failure(answer["error"]["message"])
        raise Failure("cannot tear down: the tasks run until the failover time-out ends")

    async def send(self, kind, body):
        await self.broker.send(self.call(kind, body))

    def call(self, kind, body=None):
        call = {"type": kind, "framework_id": {"value": self.broker.framework_id}}
        if self.stream_id is not None:
            call["stream_id"] = self.stream_id
        if body is not None:
            call[kind.lower()] = body
        return call


def is_lost(status):
    """Reconciliation repeats TASK_UNREACHABLE. Both times come from the master's clock."""
    if status["state"] == "TASK_UNREACHABLE":
        since = status["unreachable_time"]["nanoseconds"] / 1e9
        return status["timestamp"] - since >= UNREACHABLE_SECONDS
    return status["state"] in LOST_STATES


def amount_in(offer, name):
    return sum(each["scalar"]["value"] for each in offer["resources"] if each["name"] == name)


async def main(name, count, command):
    broker = Broker(os.environ.get("MESETA_FRAMEWORK_ID", name))
    framework = Framework(broker, name, count, command)

    def stop(number):
        framework.exit_code = 128 + number

    for number in (signal.SIGINT, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(number, stop, number)
    try:
        await broker.connect()
        return await framework.run()
    finally:
        await broker.close()


if __name__ == "__main__":
    if len(sys.argv) != 4 or not sys.argv[2].isdecimal():
        print("usage: framework NAME COUNT COMMAND", file=sys.stderr)
        sys.exit(2)
    sys.stdout.reconfigure(line_buffering=True)
    try:
        sys.exit(asyncio.run(main(sys.argv[1], int(sys.argv[2]), sys.argv[3])))
    except Failure as failure:
        sys.exit(f"error: {failure}")
