import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ApplicationRecoverableException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Moves records from one topic to another, exactly once, with Apache Kafka's Java client. processor.ts
 * describes its behavior, input and output.
 *
 * <pre>
 * TransactionProcessor HOST:PORT GROUP INPUT OUTPUT TRANSACTIONAL_ID INSTANCE_ID|- TIMEOUT_MS classic|consumer
 * </pre>
 */
public final class TransactionProcessor {
    private static final Duration POLL = Duration.ofMillis(100);
    private static final int PARTITIONS = 3;
    private static final int RECORDS_MAX = 25;
    /** One in this many transactions is aborted deliberately. */
    private static final int ABORT_EVERY = 7;
    /** A delay after each transaction, so that the processor is still running when faults are injected. */
    private static final long DELAY_MS = 40;

    private static final PrintStream OUT =
        new PrintStream(new FileOutputStream(FileDescriptor.out), true, StandardCharsets.US_ASCII);

    private final String input;
    private final String output;
    private final KafkaConsumer<String, String> consumer;
    private final KafkaProducer<String, String> producer;
    private final String name;
    private final AtomicLong stallMs = new AtomicLong();
    private volatile boolean leaving;
    private int count;

    private TransactionProcessor(String[] args) throws IOException {
        input = args[2];
        output = args[3];
        name = args[4] + "." + ProcessHandle.current().pid();
        Properties consumerConfig = new Properties();
        consumerConfig.putAll(Map.of(
            "bootstrap.servers", args[0],
            "group.id", args[1],
            "key.deserializer", StringDeserializer.class.getName(),
            "value.deserializer", StringDeserializer.class.getName(),
            "auto.offset.reset", "earliest",
            "isolation.level", "read_committed",
            "enable.auto.commit", "false",
            "reconnect.backoff.max.ms", "500",
            "max.poll.records", Integer.toString(RECORDS_MAX)));
        if (!args[5].equals("-")) {
            consumerConfig.put("group.instance.id", args[5]);
        }
        consumerConfig.put("group.protocol", args[7]);
        if (args[7].equals("classic")) {
            consumerConfig.put("session.timeout.ms", "3000");
            consumerConfig.put("heartbeat.interval.ms", "300");
        }
        Properties producerConfig = new Properties();
        producerConfig.putAll(Map.of(
            "bootstrap.servers", args[0],
            "transactional.id", args[4],
            "transaction.timeout.ms", args[6],
            "reconnect.backoff.max.ms", "500",
            "key.serializer", StringSerializer.class.getName(),
            "value.serializer", StringSerializer.class.getName()));
        MatrixClient.addSecurity(producerConfig);
        MatrixClient.addSecurity(consumerConfig);
        producer = new KafkaProducer<>(producerConfig);
        consumer = new KafkaConsumer<>(consumerConfig);
    }

    public static void main(String[] args) throws IOException {
        OUT.println("started " + ProcessHandle.current().pid());
        TransactionProcessor processor = new TransactionProcessor(args);
        Thread commandReader = new Thread(processor::readCommands);
        commandReader.setDaemon(true);
        commandReader.start();
        try {
            processor.run();
            OUT.println("left");
        } catch (KafkaException failure) {
            // The producer was fenced or the transaction's outcome is unknown. A new processor takes over.
            OUT.println("failed " + failure.toString().replace('\n', ' '));
        }
        System.exit(0);
    }

    private void readCommands() {
        try (BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII))) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                if (!line.startsWith("stall ")) {
                    break;
                }
                stallMs.set(Long.parseLong(line.substring("stall ".length())));
            }
        } catch (IOException e) {
            System.err.println(e);
        }
        leaving = true;
    }

    private void run() {
        producer.initTransactions();
        consumer.subscribe(List.of(input));
        while (!leaving) {
            ConsumerRecords<String, String> records = consumer.poll(POLL);
            if (records.isEmpty()) {
                continue;
            }
            try {
                move(records);
                sleep(DELAY_MS);
            } catch (ApplicationRecoverableException fatal) {
                throw fatal;
            } catch (TimeoutException unknown) {
                throw unknown;
            } catch (KafkaException failure) {
                System.err.println(failure);
                // Throws if the producer is in a fatal state.
                producer.abortTransaction();
                rewind();
                OUT.println("aborted " + failure.getClass().getSimpleName());
            }
        }
        consumer.close();
        producer.close();
    }

    private void move(ConsumerRecords<String, String> records) {
        count++;
        String tag = name + "." + count + " " + 2 * records.count();
        producer.beginTransaction();
        for (ConsumerRecord<String, String> record : records) {
            int from = record.partition();
            send(from, "o " + from + " " + record.value() + " " + tag);
            send((from + 1) % PARTITIONS, "c " + from + " " + record.value() + " " + tag);
        }
        stall();
        producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
        if (count % ABORT_EVERY == ABORT_EVERY - 1) {
            producer.abortTransaction();
            rewind();
            OUT.println("aborted");
            return;
        }
        producer.commitTransaction();
        OUT.println("moved " + records.count());
    }

    private void send(int partition, String value) {
        producer.send(new ProducerRecord<>(output, partition, null, value));
    }

    /** Leaves the transaction open past its timeout, if a stall was requested. */
    private void stall() {
        long ms = stallMs.getAndSet(0);
        if (ms == 0) {
            return;
        }
        producer.flush();
        OUT.println("stalls");
        sleep(ms);
    }

    private static void sleep(long ms) {
        try {
            Thread.sleep(ms);
        } catch (InterruptedException e) {
            throw new KafkaException(e);
        }
    }

    /** Seeks back to the committed offsets. */
    private void rewind() {
        Set<TopicPartition> assignment = consumer.assignment();
        Map<TopicPartition, OffsetAndMetadata> committed = new HashMap<>(consumer.committed(assignment));
        for (TopicPartition partition : assignment) {
            OffsetAndMetadata offset = committed.get(partition);
            try {
                consumer.seek(partition, offset == null ? 0 : offset.offset());
            } catch (IllegalStateException unassigned) {
                // The partition was reassigned, and its new owner starts at the committed offset.
                System.err.println(unassigned.getMessage());
            }
        }
    }
}
