"""The commands that most scenarios need. framework.ts is its twin."""

import asyncio
import os

import meseta

OWN_ENVIRONMENT = dict(os.environ)


async def start(puppet, *, env, python=None, javascript=None, **options):
    os.environ.update(env)

    def on_update(driver, status):
        late = {"was_lost": True} if status.was_lost else {}
        puppet.emit("update", **status.document, **late, task=status.task_id)

    def on_offers(driver, offers):
        for offer in offers:
            if taker := next((takes for takes in puppet.takers if takes(offer)), None):
                puppet.takers.remove(taker)
            else:
                driver.decline(offer, refuse_seconds=0.2)

    puppet.callbacks = {
        "on_subscribed": lambda driver: puppet.emit("subscribed", id=driver.framework_id),
        "on_disconnected": lambda driver, reason: puppet.emit("disconnected", reason=reason),
        "on_update": on_update,
        "on_offers": on_offers,
        **puppet.callbacks,
    }

    class Scheduler(meseta.Scheduler):
        def __getattribute__(self, name):
            return puppet.callbacks.get(name) or super().__getattribute__(name)

    options["framework_id"] = options.pop("id", None)

    async def serve():
        try:
            puppet.driver = meseta.Driver(Scheduler(), "puppet", **{**options, **(python or {})})
            puppet.driver.want({})
            await puppet.driver.serve()
            puppet.emit("ended")
        except Exception as error:
            puppet.emit("ended", **puppet.describe(error))

    puppet.serving = asyncio.create_task(serve(), eager_start=True)


def principal(puppet):
    return puppet.driver.principal


async def offer_for(puppet, need):
    """Returns an offer that fits. The caller answers it."""
    offered = asyncio.get_running_loop().create_future()

    def takes(offer):
        if fits := offer.fits(need):
            offered.set_result(offer)
        return fits

    puppet.takers.append(takes)
    puppet.driver.want({need: 1})
    offer = await offered
    if not puppet.takers:
        puppet.driver.want({})
    return offer


async def launch(puppet, *, tasks):
    need = meseta.Need(cpus=0.01, mem=16)
    offer = await offer_for(puppet, meseta.Need(cpus=0.01 * len(tasks), mem=16 * len(tasks)))
    infos = [
        {**offer.task(need, each["command"], task_id=each["id"]), **each.get("fields", {})}
        for each in tasks
    ]
    puppet.driver.launch(offer, infos, refuse_seconds=0)


def kill(puppet, *, task):
    puppet.driver.kill(task)


def teardown(puppet):
    puppet.driver.teardown()


async def close(puppet):
    puppet.driver.close()
    await puppet.serving


async def reset(puppet):
    """Makes the process ready for another scenario."""
    if puppet.driver:
        puppet.driver.teardown()
        await puppet.serving
    os.environ.clear()
    os.environ.update(OWN_ENVIRONMENT)
