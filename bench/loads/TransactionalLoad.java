import java.util.Arrays;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * A transactional producer that writes as fast as possible and commits at a fixed interval. Prints the
 * throughput in bytes per second, and commit latency percentiles in microseconds.
 *
 * Arguments: bootstrap servers, topic, transactional ID, duration in seconds, commit interval in
 * milliseconds, record size in bytes. The first fifth of the run is a warm-up.
 */
class TransactionalLoad {
  public static void main(String[] args) {
    String topic = args[1];
    double seconds = Double.parseDouble(args[3]);
    long intervalNs = Long.parseLong(args[4]) * 1_000_000;
    byte[] value = new byte[Integer.parseInt(args[5])];
    Map<String, Object> config = Map.of(
        "bootstrap.servers", args[0],
        "transactional.id", args[2],
        "key.serializer", ByteArraySerializer.class.getName(),
        "value.serializer", ByteArraySerializer.class.getName());
    try (KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(config)) {
      producer.initTransactions();
      long begin = System.nanoTime();
      long warmupEnd = begin + (long) (seconds * 0.2e9);
      long end = begin + (long) (seconds * 1e9);
      long bytes = 0;
      long[] commits = new long[1 << 16];
      int count = 0;
      long start = 0;
      long now = begin;
      while (now < end) {
        producer.beginTransaction();
        long until = now + intervalNs;
        while ((now = System.nanoTime()) < until) {
          producer.send(new ProducerRecord<>(topic, value));
          if (now >= warmupEnd) bytes += value.length;
        }
        producer.flush();
        long before = System.nanoTime();
        producer.commitTransaction();
        now = System.nanoTime();
        if (before < warmupEnd) continue;
        if (start == 0) start = before;
        commits[count++] = now - before;
      }
      long[] sorted = Arrays.copyOf(commits, count);
      Arrays.sort(sorted);
      System.out.printf("%.0f bytes/s, %d us 50th, %d us 99th, %d commits%n",
          bytes / ((now - warmupEnd) / 1e9), at(sorted, 0.5), at(sorted, 0.99), count);
    }
  }

  private static long at(long[] sorted, double quantile) {
    return sorted[(int) Math.min(sorted.length - 1, Math.floor(sorted.length * quantile))] / 1000;
  }
}
