"""Takes the steps that sdk.ts lists, as framework-main.ts does."""

import asyncio
import os
import sys

import meseta

size = int(sys.argv[1])
need = meseta.Need(cpus=0.1, mem=32)


class Stepping(meseta.Scheduler):
    def __init__(self):
        self.missing = 0
        self.state, self.count = "", 0
        self.done = asyncio.Event()

    def on_subscribed(self, driver):
        self.done.set()

    def on_offers(self, driver, offers):
        for offer in offers:
            tasks = []
            while self.missing > 0 and offer.fits(need):
                tasks.append(offer.task(need, "sleep infinity"))
                self.missing -= 1
            driver.launch(offer, tasks, refuse_seconds=0)
        driver.want({need: self.missing})

    def on_update(self, driver, status):
        if status.state == self.state:
            self.count -= 1
            if self.count == 0:
                self.done.set()

    async def until_updates(self, state, count):
        self.state, self.count = state, count
        self.done.clear()
        await self.done.wait()

    async def launch(self, driver, count):
        self.missing = count
        driver.want({need: count})
        await self.until_updates("TASK_RUNNING", count)

    async def kill(self, driver):
        ids = list(driver.tasks)
        for task_id in ids:
            driver.kill(task_id)
        await self.until_updates("TASK_KILLED", len(ids))


async def next_step():
    print()
    if not await asyncio.to_thread(sys.stdin.readline):
        os._exit(0)


async def main():
    scheduler = Stepping()
    await next_step()
    driver = meseta.Driver(scheduler, "python")
    driver.want({})
    serving = asyncio.create_task(driver.serve())
    await scheduler.done.wait()
    await next_step()
    await scheduler.launch(driver, 1)
    await next_step()
    await scheduler.kill(driver)
    await next_step()
    await scheduler.launch(driver, size)
    await next_step()
    driver.call("RECONCILE", {"tasks": []})
    await scheduler.until_updates("TASK_RUNNING", size)
    await next_step()
    await scheduler.kill(driver)
    await next_step()
    driver.teardown()
    await serving
    await next_step()


asyncio.run(main())
