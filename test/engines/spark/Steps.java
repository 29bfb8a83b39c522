import java.io.File;
import java.net.InetAddress;
import java.util.List;
import java.util.Scanner;
import org.apache.spark.SparkConf;
import org.apache.spark.TaskContext;
import org.apache.spark.api.java.JavaSparkContext;
import scala.Tuple2;
import scala.collection.immutable.Seq;
import scala.jdk.javaapi.CollectionConverters;
import scala.reflect.ClassTag;

/** Runs a job for each line of its input, and prints the line with the result. */
public class Steps {
  public static void main(String[] arguments) {
    try (JavaSparkContext spark = new JavaSparkContext(new SparkConf())) {
      for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
        String line = input.nextLine();
        String[] words = line.split(" ");
        switch (words[0]) {
          case "sum" -> System.out.println(line + ": " + sum(spark));
          case "near" -> System.out.println(line + ": " + near(spark, words[1]));
          case "hold" -> System.out.println(line + ": " + hold(spark, words[1]));
          default -> {
            spark.stop();
            System.exit(Integer.parseInt(words[1]));
          }
        }
      }
    }
  }

  /** With a shuffle. */
  static int sum(JavaSparkContext spark) {
    return spark.parallelize(List.of(1, 2, 3, 4), 2).repartition(2).reduce(Integer::sum);
  }

  /** The host that runs a task whose data is on the given one. */
  static String near(JavaSparkContext spark, String host) {
    ClassTag<String> tag = scala.reflect.ClassTag$.MODULE$.apply(String.class);
    return spark.sc().makeRDD(seq(new Tuple2<>("data", seq(host))), tag).toJavaRDD()
        .map(data -> hostName()).collect().get(0);
  }

  /** A task that creates /tmp/NAME.begun, and ends when its host has /tmp/NAME.end. */
  static String hold(JavaSparkContext spark, String name) {
    return spark.parallelize(List.of(name), 1).map(each -> {
      new File("/tmp/" + each + ".begun").createNewFile();
      while (!new File("/tmp/" + each + ".end").exists()) Thread.sleep(200);
      return "attempt " + (TaskContext.get().attemptNumber() + 1) + " on " + hostName();
    }).collect().get(0);
  }

  static String hostName() throws Exception {
    return InetAddress.getLocalHost().getHostName();
  }

  static <T> Seq<T> seq(T item) {
    return CollectionConverters.asScala(List.of(item)).toSeq();
  }
}
