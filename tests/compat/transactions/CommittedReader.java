import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Writes a topic's committed records to a file, up to the last stable offset. Each line has a record's
 * partition and value.
 *
 * <pre>
 * CommittedReader HOST:PORT TOPIC PARTITIONS FILE
 * </pre>
 */
public final class CommittedReader {
    private CommittedReader() {}

    public static void main(String[] args) throws Exception {
        Properties config = new Properties();
        config.putAll(Map.of(
            "bootstrap.servers", args[0],
            "key.deserializer", StringDeserializer.class.getName(),
            "value.deserializer", StringDeserializer.class.getName(),
            "isolation.level", "read_committed"));
        MatrixClient.addSecurity(config);
        try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(config);
                PrintStream lines = new PrintStream(args[3], StandardCharsets.UTF_8)) {
            for (int index = 0; index < Integer.parseInt(args[2]); index++) {
                TopicPartition partition = new TopicPartition(args[1], index);
                consumer.assign(List.of(partition));
                consumer.seekToBeginning(List.of(partition));
                long end = consumer.endOffsets(List.of(partition)).get(partition);
                while (consumer.position(partition) < end) {
                    for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100))) {
                        lines.print(record.partition() + " " + record.value() + "\n");
                    }
                }
            }
        }
    }
}
