import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Utils;

/**
 * Produces and consumes consecutive numbers, and exits on the first error that a client reports.
 * The arguments are TOPIC PRODUCER_FILE CONSUMER_FILE. Commands on standard input:
 *
 * <pre>
 * connect FILE...   connects a new client per file to every broker, and waits for the load to progress
 * finish            stops the load, and reads the topic again from the start
 * </pre>
 *
 * Each command ends with the line "done ACKNOWLEDGED_RECORDS".
 */
public final class RotationLoad {
    private static final List<Integer> BROKERS = List.of(1, 2, 3);
    private static final int PARTITIONS = 3;
    private static final Duration POLL = Duration.ofMillis(100);
    private static final long INTERVAL_MS = 25;

    private final String topic;
    private final Semaphore progress = new Semaphore(0);
    private volatile int acknowledged;
    private volatile boolean isStopping;

    private RotationLoad(String topic) {
        this.topic = topic;
    }

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> exit(error));
        new RotationLoad(args[0]).serve(args[1], args[2]);
    }

    private static void exit(Throwable error) {
        System.err.println("a client failed: " + error + ", caused by " + error.getCause());
        Runtime.getRuntime().halt(1);
    }

    private void serve(String producerFile, String consumerFile) throws Exception {
        FutureTask<Void> load = new FutureTask<>(() -> run(producerFile, consumerFile), null);
        new Thread(load).start();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); !line.equals("finish"); line = input.readLine()) {
            String[] words = line.split(" ");
            for (int i = 1; i < words.length; i++) {
                try (Admin admin = Admin.create(Utils.loadProps(words[i]))) {
                    admin.describeLogDirs(BROKERS).allDescriptions().get();
                }
            }
            progress.drainPermits();
            progress.acquire(PARTITIONS);
            System.out.println("done " + acknowledged);
        }
        isStopping = true;
        load.get();
        try (KafkaConsumer<String, String> consumer = subscribe(consumerFile, "again")) {
            catchUp(consumer, new BitSet());
        }
        System.out.println("done " + acknowledged);
    }

    private void run(String producerFile, String consumerFile) {
        StringSerializer strings = new StringSerializer();
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(Utils.loadProps(producerFile), strings, strings);
            KafkaConsumer<String, String> consumer = subscribe(consumerFile, "load")) {
            BitSet consumed = new BitSet();
            for (int number = 0; !isStopping; number++) {
                producer.send(new ProducerRecord<>(topic, number % PARTITIONS, null, Integer.toString(number))).get();
                acknowledged = number + 1;
                catchUp(consumer, consumed);
                progress.release();
                Thread.sleep(INTERVAL_MS);
            }
        } catch (Exception error) {
            exit(error);
        }
    }

    private KafkaConsumer<String, String> subscribe(String file, String group) throws IOException {
        Properties config = Utils.loadProps(file);
        config.put("group.id", group);
        config.put("auto.offset.reset", "earliest");
        KafkaConsumer<String, String> consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        return consumer;
    }

    /** Does not return if an acknowledged record is missing, so that the command times out. */
    private void catchUp(KafkaConsumer<String, String> consumer, BitSet consumed) {
        while (consumed.nextClearBit(0) < acknowledged) {
            for (ConsumerRecord<String, String> record : consumer.poll(POLL)) {
                consumed.set(Integer.parseInt(record.value()));
            }
        }
    }
}
