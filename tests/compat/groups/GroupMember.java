import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.RangeAssignor;
import org.apache.kafka.clients.consumer.StickyAssignor;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * A group member that uses Apache Kafka's Java client. events.ts describes its input and output.
 *
 * <pre>
 * GroupMember HOST:PORT GROUP TOPIC range|sticky|cooperative-sticky|consumer
 * </pre>
 */
public final class GroupMember implements ConsumerRebalanceListener {
    private static final Duration POLL = Duration.ofMillis(100);

    /** Commits after this many records or this much time, whichever comes first. */
    private static final int COMMIT_RECORDS = 200;
    private static final long COMMIT_NANOS = 250_000_000;

    private static final Map<String, Class<?>> ASSIGNORS = Map.of(
        "range", RangeAssignor.class,
        "sticky", StickyAssignor.class,
        "cooperative-sticky", CooperativeStickyAssignor.class);

    private static final Comparator<TopicPartition> BY_PARTITION =
        Comparator.comparingInt(TopicPartition::partition);

    private final PrintStream out =
        new PrintStream(new FileOutputStream(FileDescriptor.out), false, StandardCharsets.US_ASCII);
    private final KafkaConsumer<byte[], String> consumer;
    private final Map<TopicPartition, OffsetAndMetadata> uncommitted = new TreeMap<>(BY_PARTITION);
    private int uncommittedRecords;
    private long committedAt = System.nanoTime();
    private volatile boolean leaving;

    private GroupMember(Properties config) {
        consumer = new KafkaConsumer<>(config);
    }

    public static void main(String[] args) {
        Properties config = new Properties();
        config.putAll(Map.of(
            "bootstrap.servers", args[0],
            "group.id", args[1],
            "key.deserializer", ByteArrayDeserializer.class.getName(),
            "value.deserializer", StringDeserializer.class.getName(),
            "auto.offset.reset", "earliest",
            "enable.auto.commit", "false",
            "max.poll.records", "100"));
        if (args[3].equals("consumer")) {
            config.put("group.protocol", "consumer");
        } else {
            config.put("session.timeout.ms", "6000");
            config.put("heartbeat.interval.ms", "500");
            config.put("partition.assignment.strategy", ASSIGNORS.get(args[3]).getName());
        }
        new GroupMember(config).run(args[2]);
    }

    private void run(String topic) {
        emit("started", Long.toString(ProcessHandle.current().pid()));
        Thread commandReader = new Thread(this::awaitLeaveCommand);
        commandReader.setDaemon(true);
        commandReader.start();
        consumer.subscribe(List.of(topic), this);
        while (!leaving) {
            for (ConsumerRecord<byte[], String> record : consumer.poll(POLL)) {
                emit("record", record.partition() + " " + record.offset() + " " + record.value());
                uncommitted.put(
                    new TopicPartition(topic, record.partition()), new OffsetAndMetadata(record.offset() + 1));
                uncommittedRecords++;
            }
            if (uncommittedRecords >= COMMIT_RECORDS || System.nanoTime() - committedAt >= COMMIT_NANOS) {
                commit();
            }
            out.flush();
        }
        commit();
        consumer.close();
        emit("left", "");
        out.flush();
    }

    /** Starts leaving at the first input line or at EOF. */
    private void awaitLeaveCommand() {
        try (BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII))) {
            lines.readLine();
        } catch (IOException e) {
            System.err.println(e);
        }
        leaving = true;
    }

    /** Commits the pending offsets. If that fails, they are retried with the next commit. */
    private void commit() {
        out.flush();
        committedAt = System.nanoTime();
        if (uncommitted.isEmpty()) {
            return;
        }
        try {
            consumer.commitSync(uncommitted);
        } catch (KafkaException e) {
            emit("failed", e.toString().replace('\n', ' '));
            return;
        }
        emit("committed", uncommitted.entrySet().stream()
            .map(each -> each.getKey().partition() + ":" + each.getValue().offset())
            .collect(Collectors.joining(",")));
        uncommitted.clear();
        uncommittedRecords = 0;
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        emitPartitions("assigned", partitions);
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        commit();
        release("revoked", partitions);
    }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
        release("lost", partitions);
    }

    private void release(String event, Collection<TopicPartition> partitions) {
        uncommitted.keySet().removeAll(partitions);
        emitPartitions(event, partitions);
    }

    private void emitPartitions(String event, Collection<TopicPartition> partitions) {
        if (partitions.isEmpty()) {
            return;
        }
        Function<TopicPartition, String> number = each -> Integer.toString(each.partition());
        emit(event, partitions.stream().map(number).collect(Collectors.joining(",")));
        out.flush();
    }

    private void emit(String event, String data) {
        Instant now = Instant.now();
        long micros = now.getEpochSecond() * 1_000_000 + now.getNano() / 1000;
        out.print(micros + " " + event + " " + data + "\n");
    }
}
