"""Counts the words among its arguments, then again while an executor crashes, and then runs until it is stopped."""
import os
import signal
import sys
import time

from pyspark import SparkContext, TaskContext

spark = SparkContext()
words = spark.parallelize(sys.argv[1:], 1)
print("words:", words.collect(), flush=True)

while not os.path.exists("/tmp/go-on"):
    time.sleep(0.2)


def pair_or_crash(word):
    if TaskContext.get().attemptNumber() == 0:
        # The parent is PySpark's daemon, whose parent is the executor.
        with open(f"/proc/{os.getppid()}/stat") as stat:
            os.kill(int(stat.read().rsplit(")", 1)[1].split()[1]), signal.SIGKILL)
        os._exit(0)
    return word, 1


print("counts:", sorted(words.map(pair_or_crash).reduceByKey(lambda a, b: a + b, 1).collect()), flush=True)
words.foreach(lambda word: time.sleep(3600))
