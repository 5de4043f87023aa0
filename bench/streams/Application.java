import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Arrays;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;

/**
 * The workloads of application.js on Kafka Streams. contenders.ts describes the commands.
 *
 * <p>Arguments: BOOTSTRAP_SERVERS WORKLOAD STATE_DIRECTORY rocksdb|memory
 */
public class Application {
  static Topology topology(String workload, String output) {
    var builder = new StreamsBuilder();
    switch (workload) {
      case "words" -> builder.<String, String>stream("lines")
          .flatMapValues(line -> Arrays.asList(line.split(" ")))
          .groupBy((key, word) -> word, Grouped.as("words"))
          .count()
          .toStream()
          .to(output, Produced.valueSerde(Serdes.Long()));
      case "join" -> builder.<String, String>stream("orders")
          .join(
              builder.<String, String>stream("payments"),
              (order, payment) -> order + "|" + payment,
              JoinWindows.ofTimeDifferenceAndGrace(Duration.ofSeconds(10), Duration.ofSeconds(1)))
          .to(output);
      default -> throw new IllegalArgumentException("unknown workload " + workload);
    }
    return builder.build();
  }

  static KafkaStreams start(String[] args, String applicationId) throws InterruptedException {
    var config = new Properties();
    config.put("application.id", applicationId);
    config.put("bootstrap.servers", args[0]);
    config.put("state.dir", args[2]);
    config.put("processing.guarantee", "exactly_once_v2");
    config.put("default.key.serde", Serdes.StringSerde.class);
    config.put("default.value.serde", Serdes.StringSerde.class);
    if (args[3].equals("memory")) {
      config.put("dsl.store.suppliers.class", BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers.class);
    }
    var streams = new KafkaStreams(topology(args[1], applicationId + "-output"), config);
    var running = new CountDownLatch(1);
    streams.setStateListener((state, previous) -> {
      if (state == KafkaStreams.State.RUNNING) running.countDown();
      if (state == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
    });
    streams.start();
    running.await();
    return streams;
  }

  public static void main(String[] args) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    KafkaStreams streams = null;
    for (String line; (line = input.readLine()) != null; ) {
      String[] command = line.split(" ");
      if (command[0].equals("start")) {
        streams = start(args, command[1]);
      } else {
        streams.close();
        streams = null;
      }
      System.out.println("done");
    }
    System.exit(0);
  }
}
