"""Keeps one worker running, and launches a short task every few seconds. Notes how each task ends."""

import time
import uuid

import meseta

need = meseta.Need(cpus=0.1, mem=32)


class Framework(meseta.Scheduler):
    next_launch = 0

    def on_offers(self, driver, offers):
        for offer in offers:
            if time.monotonic() < self.next_launch:
                driver.decline([offer], refuse_seconds=1)
                continue
            self.next_launch = time.monotonic() + 6
            commands = {"short": "true"}
            if not any(task_id.startswith("worker") for task_id in driver.tasks):
                commands["worker"] = "sleep infinity"
            tasks = [
                offer.task(need, command, name=name, task_id=f"{name}-{uuid.uuid4()}")
                for name, command in commands.items()
                if offer.fits(need)
            ]
            driver.launch(offer, tasks, refuse_seconds=1)

    def on_update(self, driver, status):
        if status.is_terminal:
            with open("/srv/shared/in-python", "a") as ends:
                print(status.task_id, status.state, status.reason or "", file=ends)


meseta.Driver(Framework(), "in-python", failover_timeout=600, info={"checkpoint": True}).run()
