"""A framework for benchmarks/python.ts. It does the same as sdk-framework-main.ts."""

import itertools
import sys

import meseta

need = meseta.Need(cpus=1, mem=128)
numbers = itertools.count()


class Declining(meseta.Scheduler):
    def on_offers(self, driver, offers):
        driver.decline(offers, refuse_seconds=0)


class Launching(meseta.Scheduler):
    def on_offers(self, driver, offers):
        for offer in offers:
            tasks = []
            while offer.fits(need):
                tasks.append(offer.task(need, "true", task_id=f"task-{next(numbers)}"))
            driver.launch(offer, tasks, refuse_seconds=0)


meseta.Driver({"offers": Declining, "tasks": Launching}[sys.argv[1]](), "bench").run()
