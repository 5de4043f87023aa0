import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** The equivalent of `paced_load.c` for Kafka's Java client, with the same arguments and output. */
class PacedLoad {
  private static final int FIXED_ARGUMENTS = 2;
  /** At the end, records fail if they are still unacknowledged after this time. */
  private static final Duration FLUSH_TIMEOUT = Duration.ofSeconds(30);
  private static final PrintStream REPORTS = System.out;

  private static volatile boolean isInputClosed;
  private static long startNs;
  private static double intervalMs;

  /** Returns the time since a record was due, which is negative before then. */
  private static double ageMs(long number) {
    return (System.nanoTime() - startNs) / 1e6 - number * intervalMs;
  }

  private static void report(String topic, long number, Exception error) {
    String fields = String.format(Locale.ROOT, "%s %d %.1f", topic, number, ageMs(number));
    if (error == null) REPORTS.println("acknowledged " + fields);
    else REPORTS.println("failed " + fields + " " + error.getClass().getSimpleName());
  }

  private static void waitForEndOfInput() {
    try {
      System.in.transferTo(OutputStream.nullOutputStream());
    } catch (IOException error) {
      error.printStackTrace();
    }
    isInputClosed = true;
  }

  private static KafkaProducer<byte[], byte[]> createProducer(List<String> namesAndValues) {
    Map<String, Object> configs = new HashMap<>();
    for (int i = 0; i < namesAndValues.size(); i += 2) configs.put(namesAndValues.get(i), namesAndValues.get(i + 1));
    return new KafkaProducer<>(configs, new ByteArraySerializer(), new ByteArraySerializer());
  }

  public static void main(String[] array) {
    // The client logs to standard output by default.
    System.setOut(System.err);
    List<String> args = List.of(array);
    int separator = args.indexOf("--");
    String valueFormat = "%-" + args.get(0) + "d";
    intervalMs = Double.parseDouble(args.get(1));
    List<String> topics = args.subList(FIXED_ARGUMENTS, separator);
    List<String> configs = args.subList(separator + 1, args.size());
    Thread watcher = new Thread(PacedLoad::waitForEndOfInput);
    watcher.setDaemon(true);
    watcher.start();

    KafkaProducer<byte[], byte[]> producer = createProducer(configs);
    startNs = System.nanoTime();
    REPORTS.println("started " + System.currentTimeMillis());
    for (long next = 0; !isInputClosed; next++) {
      long number = next;
      while (ageMs(number) < 0) LockSupport.parkNanos((long) (-ageMs(number) * 1e6));
      byte[] value = String.format(Locale.ROOT, valueFormat, number).getBytes(StandardCharsets.US_ASCII);
      for (String topic : topics) {
        try {
          producer.send(new ProducerRecord<>(topic, 0, null, value), (metadata, error) -> report(topic, number, error));
        } catch (KafkaException fatal) {
          // After a fatal error, an application must replace its idempotent producer.
          report(topic, number, fatal);
          producer.close(Duration.ZERO);
          producer = createProducer(configs);
        }
      }
    }
    producer.close(FLUSH_TIMEOUT);
  }
}
