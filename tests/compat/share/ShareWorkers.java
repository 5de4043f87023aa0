import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Produces consecutive numbers until a file exists, and consumes them with several share consumers until it
 * is killed. The consumers release some records once, accept all others, and commit after every poll.
 *
 * <p>Prints "EVENT TIME PARTITION VALUE" lines, where TIME is a logical clock. "delivered" has the time at
 * which the poll started, and "committed" a time after a successful commit. "accepted" precedes the commit.
 *
 * <p>Usage: ShareWorkers BOOTSTRAP TOPIC GROUP PARTITIONS STOP_FILE
 */
public final class ShareWorkers {
    private static final int CONSUMERS = 4;
    private static final int RELEASE_EVERY = 7;
    private static final int PRODUCE_INTERVAL_MS = 5;
    private static final AtomicLong CLOCK = new AtomicLong();

    private ShareWorkers() {}

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        for (int i = 0; i < CONSUMERS; i++) {
            String mode = i % 2 == 0 ? "batch_optimized" : "record_limit";
            Properties configs = consumerConfigs(args[0], args[2], mode);
            new Thread(() -> consume(configs, args[1])).start();
        }
        System.out.println("started");
        Properties configs = withSecurity(Map.of("bootstrap.servers", args[0], "linger.ms", 100));
        int count = 0;
        try (KafkaProducer<String, String> producer =
                 new KafkaProducer<>(configs, new StringSerializer(), new StringSerializer())) {
            for (; !Files.exists(Path.of(args[4])); count++) {
                int partition = count % Integer.parseInt(args[3]);
                producer.send(new ProducerRecord<>(args[1], partition, null, String.valueOf(count)), (sent, error) -> {
                    if (error != null) {
                        fail(error);
                    }
                });
                Thread.sleep(PRODUCE_INTERVAL_MS);
            }
        }
        System.out.println("produced " + count);
    }

    private static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    private static Properties withSecurity(Map<String, Object> values) throws IOException {
        Properties configs = new Properties();
        configs.putAll(values);
        MatrixClient.addSecurity(configs);
        return configs;
    }

    private static Properties consumerConfigs(String bootstrap, String group, String mode) throws IOException {
        return withSecurity(Map.of(
            "bootstrap.servers", bootstrap,
            "group.id", group,
            "share.acknowledgement.mode", "explicit",
            "share.acquire.mode", mode,
            "max.poll.records", 25));
    }

    private static void consume(Properties configs, String topic) {
        try (KafkaShareConsumer<String, String> consumer =
                 new KafkaShareConsumer<>(configs, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (true) {
                try {
                    process(consumer);
                } catch (KafkaException error) {
                    System.out.println("error " + error);
                }
            }
        }
    }

    private static void process(KafkaShareConsumer<String, String> consumer) {
        long start = CLOCK.incrementAndGet();
        List<ConsumerRecord<String, String>> accepted = new ArrayList<>();
        for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(200))) {
            print("delivered", start, record);
            if (record.deliveryCount().orElseThrow() == 1 && Integer.parseInt(record.value()) % RELEASE_EVERY == 0) {
                consumer.acknowledge(record, AcknowledgeType.RELEASE);
            } else {
                consumer.acknowledge(record, AcknowledgeType.ACCEPT);
                print("accepted", start, record);
                accepted.add(record);
            }
        }
        consumer.commitSync().forEach((partition, error) -> {
            long time = CLOCK.incrementAndGet();
            for (ConsumerRecord<String, String> record : accepted) {
                if (error.isEmpty() && record.partition() == partition.partition()) {
                    print("committed", time, record);
                }
            }
        });
    }

    private static void print(String event, long time, ConsumerRecord<String, String> record) {
        System.out.println(event + " " + time + " " + record.partition() + " " + record.value());
    }
}
