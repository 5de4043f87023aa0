import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.CloseOptions.GroupMembershipOperation;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;

/**
 * A Kafka Streams word count. It counts the words of the lines in one topic in a state store, and
 * produces each updated count to another topic as a string.
 *
 * <pre>
 * WordCount LINES_TOPIC COUNTS_TOPIC remain|leave KEY=VALUE...
 * </pre>
 *
 * It prints its state and active tasks whenever they change. On SIGTERM it closes gracefully, and either
 * remains in the group (the Streams default) or leaves it.
 */
public final class WordCount {
    private static final Duration CHECK_INTERVAL = Duration.ofMillis(20);
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(30);

    private WordCount() {}

    public static void main(String[] args) throws InterruptedException {
        Properties config = new Properties();
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        for (String entry : List.of(args).subList(3, args.length)) {
            String[] parts = entry.split("=", 2);
            config.put(parts[0], parts[1]);
        }
        GroupMembershipOperation membership = args[2].equals("leave")
            ? GroupMembershipOperation.LEAVE_GROUP
            : GroupMembershipOperation.REMAIN_IN_GROUP;
        KafkaStreams streams = new KafkaStreams(topology(args[0], args[1]), config);
        CountDownLatch closing = new CountDownLatch(1);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            closing.countDown();
            boolean closed = streams.close(
                CloseOptions.timeout(CLOSE_TIMEOUT).withGroupMembershipOperation(membership));
            System.out.println(closed ? "closed" : "not closed in time");
        }));
        streams.start();
        String lastStatus = "";
        while (!closing.await(CHECK_INTERVAL.toMillis(), TimeUnit.MILLISECONDS)) {
            String status = streams.state() + " with tasks " + tasks(streams);
            if (!status.equals(lastStatus)) {
                System.out.println(status);
                lastStatus = status;
            }
        }
    }

    private static Topology topology(String lines, String counts) {
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream(lines)
            .flatMapValues(line -> List.of(line.split(" ")))
            .groupBy((key, word) -> word, Grouped.as("words"))
            .count(Materialized.as("counts"))
            .toStream()
            .mapValues(String::valueOf)
            .to(counts);
        return builder.build();
    }

    private static String tasks(KafkaStreams streams) {
        return streams.metadataForLocalThreads().stream()
            .flatMap(thread -> thread.activeTasks().stream())
            .map(task -> task.taskId().toString())
            .sorted()
            .collect(Collectors.joining(" "));
    }
}
