import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Reads the same offset range of partition 0 repeatedly, because one pass over the log tail is too short
 * to measure. Prints the total value bytes and the elapsed microseconds.
 *
 * Arguments: bootstrap servers, topic, start offset, end offset (exclusive), passes. One warm-up pass
 * precedes the measured passes.
 */
class WindowConsumer {
  public static void main(String[] args) {
    TopicPartition partition = new TopicPartition(args[1], 0);
    long first = Long.parseLong(args[2]);
    long end = Long.parseLong(args[3]);
    int passes = Integer.parseInt(args[4]);
    Map<String, Object> config = Map.of(
        "bootstrap.servers", args[0],
        "key.deserializer", ByteArrayDeserializer.class.getName(),
        "value.deserializer", ByteArrayDeserializer.class.getName(),
        // A long-polling fetch at the end of the log must not delay the next pass.
        "fetch.max.wait.ms", 1);
    try (KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(config)) {
      consumer.assign(List.of(partition));
      long begin = 0;
      long bytes = 0;
      for (int pass = 0; pass <= passes; pass++) {
        if (pass == 1) {
          begin = System.nanoTime();
          bytes = 0;
        }
        consumer.seek(partition, first);
        for (long next = first; next < end;) {
          for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofSeconds(1))) {
            bytes += record.value().length;
            next = record.offset() + 1;
          }
        }
      }
      System.out.printf("%d bytes in %d us%n", bytes, (System.nanoTime() - begin) / 1000);
    }
  }
}
