"""A framework that prints the output of one task, and then tries the status in its argument."""

import json
import sys

import meseta

need = meseta.Need(cpus=0.1, mem=32)


class Reader(meseta.Scheduler):
    def on_offers(self, driver, offers):
        for offer in offers:
            is_wanted = not driver.tasks and offer.fits(need)
            driver.launch(offer, [offer.task(need, "id -un")] if is_wanted else [])

    async def on_update(self, driver, status):
        if not status.is_terminal:
            return
        print("output", (await driver.files.read(status)).decode(), end="", flush=True)
        try:
            print("other", await driver.files.read(json.loads(sys.argv[1])), flush=True)
        except meseta.MesetaError as error:
            print("other", error.code, flush=True)
        driver.teardown()


meseta.Driver(Reader(), "reader").run()
