"""A program on the Python SDK that a scenario drives. Its twin puppet.ts describes the protocol."""

import asyncio
import importlib
import inspect
import json
import os
import sys


class Puppet:
    def __init__(self):
        self.driver = None
        self.serving = None
        """The task that runs the driver."""
        self.callbacks = {}
        """Such as "on_update". A command may replace any of them, also before the start."""
        self.takers = []
        """Each is asked in turn whether it takes an offer. The puppet declines the rest."""

    def emit(self, event, **fields):
        write({"event": event, **fields})

    def describe(self, error):
        message = getattr(error, "message", str(error))
        return {
            "code": getattr(error, "code", None),
            "message": message,
            "name": type(error).__name__,
        }


def write(line):
    print(json.dumps(line, default=lambda data: data.decode(errors="replace")), flush=True)


puppet = Puppet()


async def obey(request):
    global puppet
    file, name = request["command"].split(".")
    current = puppet
    try:
        value = getattr(importlib.import_module(file), name)(current, **request["args"])
        value = await value if inspect.isawaitable(value) else value
        if request["command"] == "framework.reset":
            puppet = Puppet()
        write({"id": request["id"], "value": value})
    except Exception as error:
        write({"id": request["id"], "error": current.describe(error)})


async def main():
    async with asyncio.TaskGroup() as group:
        while line := await asyncio.to_thread(sys.stdin.readline):
            group.create_task(obey(json.loads(line)))
        os._exit(0)


asyncio.run(main())
