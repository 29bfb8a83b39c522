"""Runs a Dask job for each line "NAME UNITS SECONDS" of its input, and says when it has ended."""
import sys
import threading
import time

from distributed import Client


def work(unit, seconds):
    begin = time.time()
    time.sleep(seconds)
    with open("/var/tmp/units", "a") as units:
        units.write(f"{unit} {begin} {time.time()}\n")


def run(name, units, seconds):
    try:
        names = [f"{name}/{index}" for index in range(int(units))]
        client.gather(client.map(work, names, seconds=float(seconds)))
        outcome = "finished"
    except Exception as error:
        outcome = f"failed: {error!r}"
    sys.stdout.write(f"{name} {outcome}\n")
    sys.stdout.flush()


client = Client(sys.argv[1], timeout=120)
print("connected", flush=True)
for line in sys.stdin:
    threading.Thread(target=run, args=line.split()).start()
