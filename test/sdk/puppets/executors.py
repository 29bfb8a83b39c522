"""The scheduler's side of the scenarios for executors. executors.ts is its twin."""

from framework import offer_for

import meseta

NUMBERS = [2**53 + 1, -(2**70) - 1, 2**53 - 1, 2.0**60, -0.0, "12345678901234567890"]
INPUTS = {"bytes": b"1", "set": set(), "numbers": NUMBERS}


def define(puppet, **options):
    """Before the framework starts. Returns the executor's id."""
    puppet.executor = meseta.Executor(**options)

    def on_update(driver, status):
        result = {"result": status.result, "isBytes": isinstance(status.result, bytes)}
        if status.task_id == "numbers":
            result = {"isExact": repr(status.result) == repr(NUMBERS)}
        puppet.emit("update", **status.document, task=status.task_id, **result)

    def on_event(driver, event):
        if failure := event.get("failure"):
            executor_id = failure["executor_id"]["value"]
            puppet.emit("exited", executorId=executor_id, status=failure["status"])

    puppet.callbacks |= {
        "on_update": on_update,
        "on_event": on_event,
        "on_message": lambda driver, agent_id, executor_id, data: puppet.emit("message", data=data),
    }
    return puppet.executor.id


async def launch(puppet, *, tasks):
    """Launches the tasks on one offer. Returns how much memory they have taken of it."""
    executor = puppet.executor
    whole = meseta.Need(cpus=0.01 * len(tasks), mem=16 * len(tasks), executor=executor)
    offer = await offer_for(puppet, whole)
    before = offer.left("mem")
    infos = [
        offer.task(
            meseta.Need(cpus=0.01, mem=16),
            executor=executor,
            task_id=each["id"],
            input=INPUTS.get(each.get("special"), each.get("input")),
            **each.get("fields", {}),
        )
        for each in tasks
    ]
    puppet.driver.launch(offer, infos, refuse_seconds=0)
    return before - offer.left("mem")


async def crowd(puppet):
    """Asks for all memory of an offer, which leaves none for the executor."""
    executor = puppet.executor
    offer = await offer_for(puppet, meseta.Need(cpus=0.01, mem=16))
    need = meseta.Need(cpus=0.01, mem=offer.left("mem"))
    answers = [offer.fits(need), offer.fits(need, executor=executor)]
    try:
        offer.task(need, executor=executor)
    except ValueError as error:
        answers += [offer.lacks(need, executor=executor), str(error)]
    puppet.driver.decline(offer, refuse_seconds=0)
    return answers


def message(puppet, *, agent, text):
    puppet.driver.message(agent, puppet.executor.id, text)


def shutdown(puppet, *, agent):
    ids = {"agent_id": {"value": agent}, "executor_id": {"value": puppet.executor.id}}
    puppet.driver.call("SHUTDOWN", ids)
