import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;

/** Writes numbered files until it is stopped, or prints the numbers of those that are whole. */
public class HdfsClient {
  static final Path FOLDER = new Path("/numbers");

  public static void main(String[] arguments) throws Exception {
    Configuration settings = new Configuration();
    // The default waits over a minute for a host without power.
    settings.setInt("dfs.client.socket-timeout", 15_000);
    FileSystem files = FileSystem.get(settings);
    if (arguments[0].equals("write")) write(files);
    else read(files);
  }

  static void write(FileSystem files) throws InterruptedException {
    for (int number = 0; ; number++) {
      try {
        try (var file = files.create(new Path(FOLDER, String.valueOf(number)))) {
          file.write(contentOf(number));
        }
        System.out.println("acknowledged " + number);
      } catch (java.io.IOException error) {
        System.out.println("failed " + number + ": " + error);
      }
      Thread.sleep(1000);
    }
  }

  static void read(FileSystem files) throws Exception {
    for (FileStatus each : files.listStatus(FOLDER)) {
      int number = Integer.parseInt(each.getPath().getName());
      byte[] expected = contentOf(number);
      if (each.getLen() != expected.length) continue;
      try (var file = files.open(each.getPath())) {
        if (Arrays.equals(file.readAllBytes(), expected)) System.out.println("found " + number);
      }
    }
  }

  static byte[] contentOf(int number) {
    return (number + "\n").repeat(1000).getBytes(StandardCharsets.UTF_8);
  }
}
