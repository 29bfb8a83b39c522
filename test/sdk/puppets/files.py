"""The files of tasks. files.ts is its twin."""

import asyncio
import dataclasses
import hashlib
from pathlib import Path

from framework import offer_for

import meseta

NEED = meseta.Need(cpus=0.01, mem=32)


async def run(puppet, *, id, command, **options):
    offer = await offer_for(puppet, NEED)
    puppet.driver.launch(offer, offer.task(NEED, command, task_id=id, **options), refuse_seconds=0)


async def group(puppet, *, commands):
    """Launches the commands as one group, under their names."""
    offer = await offer_for(puppet, meseta.Need(cpus=0.1, mem=128, disk=1))
    executor = {
        "type": "DEFAULT",
        "executor_id": {"value": "group"},
        "framework_id": {"value": puppet.driver.framework_id},
        "resources": offer.take(dataclasses.replace(NEED, disk=1)),
    }
    tasks = [offer.task(NEED, command, task_id=name) for name, command in commands.items()]
    launch = {"executor": executor, "task_group": {"tasks": tasks}}
    operation = {"type": "LAUNCH_GROUP", "launch_group": launch}
    puppet.driver.accept([offer], [operation], refuse_seconds=0)


async def execute(puppet, *, id, env):
    """Launches a task on an executor that prints its input."""
    program = Path(__file__).with_name("printing-executor.py")
    need = dataclasses.replace(NEED, executor=meseta.Executor(program, env=env, mem=128))
    offer = await offer_for(puppet, need)
    puppet.driver.launch(offer, offer.task(need, task_id=id, input=id), refuse_seconds=0)


def read(puppet, *, seconds=30, **args):
    return puppet.driver.files.read(**args, timeout_seconds=seconds)


async def digests(puppet, *, times, **args):
    """Reads a file many times at once."""
    contents = await asyncio.gather(*(read(puppet, **args) for _ in range(times)))
    return [hashlib.sha256(content).hexdigest() for content in contents]


async def entries(puppet, **args):
    return [dataclasses.asdict(each) for each in await puppet.driver.files.list(**args)]


async def follow(puppet, *, task):
    async for text in puppet.driver.files.stream(task, follow=True):
        puppet.emit("output", text=text)


def collect(puppet):
    """From now on, the callback for updates reads the output of each task that has finished."""

    async def on_update(driver, status):
        if status.state == "TASK_FINISHED":
            puppet.emit("output", text=await driver.files.read(status))

    puppet.callbacks["on_update"] = on_update
