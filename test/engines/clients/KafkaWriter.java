import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The client of support/durability.ts. It leaves the topic and the acknowledgements to the defaults. */
public class KafkaWriter {
  static final String TOPIC = "numbers";

  public static void main(String[] arguments) throws Exception {
    var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", "kafka:9092"));
    var input = new Thread(() -> new java.util.Scanner(System.in).hasNext());
    input.start();

    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      for (int number = 1; input.isAlive(); number++, input.join(250)) {
        try {
          producer.send(new ProducerRecord<>(TOPIC, "" + number, "" + number)).get();
          System.out.println("acknowledged " + number);
        } catch (ExecutionException error) {
          System.err.println(number + ": " + error.getMessage());
        }
      }
    }

    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      List<TopicPartition> partitions =
          consumer.partitionsFor(TOPIC).stream().map(each -> new TopicPartition(TOPIC, each.partition())).toList();
      consumer.assign(partitions);
      consumer.seekToBeginning(partitions);
      var ends = consumer.endOffsets(partitions);
      while (partitions.stream().anyMatch(each -> consumer.position(each) < ends.get(each))) {
        consumer.poll(Duration.ofSeconds(1)).forEach(record -> System.out.println("found " + record.value()));
      }
    }
  }
}
