"""The commands for the scenarios about tasks. tasks.ts is its twin."""

import json

from framework import offer_for

import meseta


async def accept(puppet, *, need, operations):
    """The text AGENT stands for the id of the offer's agent."""
    offer = await offer_for(puppet, meseta.Need(**need))
    filled = json.loads(json.dumps(operations).replace("AGENT", offer.agent_id))
    puppet.driver.accept([offer], filled, refuse_seconds=0)


def states(puppet):
    return dict(puppet.driver.tasks)


def fail(puppet):
    """From now on, a final status causes the event `failing`, and is never processed."""

    def on_update(driver, status):
        if status.is_terminal:
            puppet.emit("failing")
            raise ConnectionError("the database is down")

    puppet.callbacks["on_update"] = on_update
