"""Sums a column of a file with SQL, and exits with a code of its own."""
import sys
import warnings

from pyspark import SparkFiles
from pyspark.sql import SparkSession

from prices import parse

# PySpark warns about pandas 3, and Spark adds the driver's warnings to its output.
warnings.simplefilter("ignore", FutureWarning)
spark = SparkSession.builder.getOrCreate()
with open(SparkFiles.get("sales.txt")) as lines:
    spark.createDataFrame(spark.sparkContext.parallelize(list(lines), 1).map(parse), "price int").createTempView("sales")
print("total:", spark.sql("SELECT sum(price) FROM sales").first()[0], sys.argv[1:])
sys.exit(7)
