import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Runs share consumers that accept every record, until they have received a number of records or a
 * time has passed since the first one. Unlike kafka-share-consumer-perf-test, it excludes the wait
 * for the first assignment and the client's warm-up: the rate is that of the second half.
 *
 * <p>Arguments: bootstrap server, topic, group, consumers, records, seconds, and client properties.
 */
public class ShareLoad {
    private static final long SAMPLE_INTERVAL_MS = 20;
    private static final long JOIN_NS_MAX = 60_000_000_000L;

    private static final AtomicLong received = new AtomicLong();
    private static volatile boolean isDone = false;

    private record Sample(long timeNs, long records) {}

    public static void main(String[] args) throws InterruptedException {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", args[0]);
        properties.put("group.id", args[2]);
        for (int i = 6; i < args.length; i++) {
            String[] pair = args[i].split("=", 2);
            properties.put(pair[0], pair[1]);
        }
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
        List<Thread> threads = new ArrayList<>();
        for (int i = Integer.parseInt(args[3]); i > 0; i--) {
            threads.add(new Thread(() -> consume(properties, args[1])));
        }
        threads.forEach(Thread::start);
        List<Sample> samples = sample(Long.parseLong(args[4]), (long) (Double.parseDouble(args[5]) * 1e9));
        isDone = true;
        for (Thread thread : threads) thread.join();
        Sample middle = samples.get((samples.size() - 1) / 2);
        Sample last = samples.get(samples.size() - 1);
        long rate = Math.round((last.records - middle.records) * 1e9 / (last.timeNs - middle.timeNs));
        System.out.println(received.get() + " records, " + rate + " per second");
    }

    private static List<Sample> sample(long recordsMax, long durationNs) throws InterruptedException {
        for (long startNs = System.nanoTime(); received.get() == 0; Thread.sleep(SAMPLE_INTERVAL_MS)) {
            if (System.nanoTime() - startNs > JOIN_NS_MAX) throw new IllegalStateException("no record received");
        }
        List<Sample> samples = new ArrayList<>();
        while (true) {
            Sample sample = new Sample(System.nanoTime(), received.get());
            samples.add(sample);
            boolean isOver = sample.records >= recordsMax || sample.timeNs - samples.get(0).timeNs >= durationNs;
            if (isOver && samples.size() > 1) return samples;
            Thread.sleep(SAMPLE_INTERVAL_MS);
        }
    }

    private static void consume(Properties properties, String topic) {
        try (var consumer = new KafkaShareConsumer<>(
                properties, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (!isDone) received.addAndGet(consumer.poll(Duration.ofMillis(100)).count());
        }
    }
}
