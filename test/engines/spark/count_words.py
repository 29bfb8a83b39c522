"""count_words.py INPUT OUTPUT: counts words with Spark, and keeps its executors until /tmp/go exists."""
import os
import sys
import time

from pyspark.sql import SparkSession, functions

spark = SparkSession.builder.getOrCreate()
words = spark.read.text(sys.argv[1]).select(functions.explode(functions.split("value", " ")).alias("word"))
words.groupBy("word").count().coalesce(1).write.csv(sys.argv[2])
print("written", flush=True)
while not os.path.exists("/tmp/go"):
    time.sleep(1)
spark.stop()
