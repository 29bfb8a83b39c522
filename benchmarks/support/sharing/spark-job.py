"""A Spark job in rounds. Arguments: NAME ROUNDS UNITS SECONDS."""
import sys
import time

from pyspark import SparkContext

name, rounds, count, seconds = sys.argv[1], *map(int, sys.argv[2:])


def work(unit):
    begin = time.time()
    time.sleep(seconds)
    with open("/var/tmp/units", "a") as units:
        units.write(f"{unit} {begin} {time.time()}\n")


with SparkContext(appName=name) as spark:
    for number in range(rounds):
        spark.parallelize([f"{name}/{number}/{index}" for index in range(count)], count).foreach(work)
