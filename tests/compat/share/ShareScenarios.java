import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListGroupsOptions;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.ShareGroupDescription;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Runs scenarios with KafkaShareConsumer and the admin client concurrently, each with a topic and a share
 * group of its name. Prints one line per scenario: its name, a tab, and its observations. A record is shown
 * as VALUE#DELIVERY_COUNT.
 *
 * <p>Usage: ShareScenarios BOOTSTRAP
 */
public final class ShareScenarios {
    private static final Duration POLL = Duration.ofMillis(100);
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Map<String, Object> EXPLICIT = Map.of("share.acknowledgement.mode", "explicit");

    private final String bootstrap;
    private final Admin admin;
    private final String name;
    private final List<String> observed = new ArrayList<>();

    private interface Scenario {
        void run(ShareScenarios context) throws Exception;
    }

    private ShareScenarios(String bootstrap, Admin admin, String name) {
        this.bootstrap = bootstrap;
        this.admin = admin;
        this.name = name;
    }

    public static void main(String[] args) throws Exception {
        Map<String, Scenario> scenarios = Map.of(
            "implicit", ShareScenarios::implicit,
            "explicit", ShareScenarios::explicit,
            "renew", ShareScenarios::renew,
            "record_limit", ShareScenarios::recordLimit,
            "read_committed", ShareScenarios::readCommitted,
            "admin", ShareScenarios::adminCalls);
        ExecutorService threads = Executors.newCachedThreadPool();
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0]))) {
            Map<String, Future<String>> results = new LinkedHashMap<>();
            scenarios.forEach((name, scenario) ->
                results.put(name, threads.submit(() -> new ShareScenarios(args[0], admin, name).run(scenario))));
            for (Map.Entry<String, Future<String>> result : results.entrySet()) {
                System.out.println(result.getKey() + "\t" + result.getValue().get());
            }
        } finally {
            threads.shutdownNow();
        }
    }

    private String run(Scenario scenario) {
        try {
            scenario.run(this);
        } catch (Exception error) {
            observed.add("failed: " + error);
        }
        return String.join("; ", observed);
    }

    private void implicit() throws Exception {
        create(Map.of(), "a", "b", "c");
        try (KafkaShareConsumer<String, String> consumer = consumer(Map.of())) {
            poll(consumer);
            produce("d");
            poll(consumer);
        }
        // Closing releases the records of the last poll.
        try (KafkaShareConsumer<String, String> consumer = consumer(Map.of())) {
            poll(consumer);
            commit(consumer);
        }
        observeLag();
    }

    private void explicit() throws Exception {
        create(Map.of("share.delivery.count.limit", "3"), "accept", "release", "reject");
        try (KafkaShareConsumer<String, String> consumer = consumer(EXPLICIT)) {
            for (int round = 0; round < 4; round++) {
                if (round == 3) {
                    produce("accept");
                }
                for (ConsumerRecord<String, String> record : poll(consumer)) {
                    consumer.acknowledge(record, AcknowledgeType.valueOf(record.value().toUpperCase()));
                }
                commit(consumer);
            }
        }
        observeLag();
    }

    private void renew() throws Exception {
        create(Map.of("share.record.lock.duration.ms", "45000"), "slow");
        try (KafkaShareConsumer<String, String> consumer = consumer(EXPLICIT)) {
            // The consumer returns a renewed record from the next poll, with the same delivery count.
            for (AcknowledgeType type : List.of(AcknowledgeType.RENEW, AcknowledgeType.RENEW, AcknowledgeType.ACCEPT)) {
                consumer.acknowledge(poll(consumer).get(0), type);
                commit(consumer);
            }
            observed.add("lock " + consumer.acquisitionLockTimeoutMs().orElseThrow());
        }
        observeLag();
    }

    private void recordLimit() throws Exception {
        create(Map.of(), "a", "b", "c", "d", "e");
        Map<String, Object> configs = Map.of("share.acquire.mode", "record_limit", "max.poll.records", 2);
        try (KafkaShareConsumer<String, String> consumer = consumer(configs)) {
            for (int round = 0; round < 3; round++) {
                poll(consumer);
            }
            commit(consumer);
        }
        observeLag();
    }

    private void readCommitted() throws Exception {
        create(Map.of("share.isolation.level", "read_committed"));
        try (KafkaProducer<String, String> producer = producer(Map.of("transactional.id", name));
             KafkaShareConsumer<String, String> consumer = consumer(Map.of())) {
            producer.initTransactions();
            for (String value : List.of("aborted", "first", "aborted", "aborted", "second")) {
                producer.beginTransaction();
                producer.send(new ProducerRecord<>(name, value));
                producer.flush();
                if (value.equals("aborted")) {
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                    poll(consumer);
                }
            }
        }
    }

    private void adminCalls() throws Exception {
        create(Map.of(), "a", "b", "c");
        Map<TopicPartition, Long> offsets = Map.of(new TopicPartition(name, 0), 1L);
        try (KafkaShareConsumer<String, String> consumer = consumer(Map.of("client.id", "worker"))) {
            poll(consumer);
            commit(consumer);
            ShareGroupDescription group = describe();
            observed.add(group.groupState().toString());
            group.members().forEach(each -> observed.add(each.clientId() + " " + each.assignment().topicPartitions()));
            observeResult("alter", admin.alterShareGroupOffsets(name, offsets).all());
            observeResult("delete offsets", admin.deleteShareGroupOffsets(name, Set.of(name)).all());
            observeResult("delete", admin.deleteShareGroups(List.of(name)).all());
        }
        until(() -> describe().members().isEmpty());
        observeResult("alter", admin.alterShareGroupOffsets(name, offsets).all());
        observeLag();
        try (KafkaShareConsumer<String, String> consumer = consumer(Map.of())) {
            poll(consumer);
        }
        until(() -> describe().members().isEmpty());
        observeListing();
        observeResult("delete offsets", admin.deleteShareGroupOffsets(name, Set.of(name)).all());
        observeLag();
        observeResult("delete", admin.deleteShareGroups(List.of(name)).all());
        observeListing();
        observeResult("describe", admin.describeShareGroups(List.of(name)).all());
    }

    private ShareGroupDescription describe() throws Exception {
        return admin.describeShareGroups(List.of(name)).all().get().get(name);
    }

    private void observeListing() throws Exception {
        observed.add("listed " + admin.listGroups(ListGroupsOptions.forShareGroups()).all().get().stream()
            .filter(each -> each.groupId().equals(name)).map(each -> each.groupState().orElseThrow()).toList());
    }

    private void observeLag() throws Exception {
        observed.add("lag " + admin.listShareGroupOffsets(Map.of(name, new ListShareGroupOffsetsSpec()))
            .partitionsToOffsetInfo(name).get().values().stream().map(each -> each.lag().orElse(-1L)).toList());
    }

    private void observeResult(String call, KafkaFuture<?> result) throws InterruptedException {
        try {
            result.get();
            observed.add(call + " ok");
        } catch (ExecutionException error) {
            observed.add(call + " " + error.getCause().getClass().getSimpleName());
        }
    }

    /** Configures the group, and creates its topic with the values in one batch. */
    private void create(Map<String, String> groupConfigs, String... values) throws Exception {
        Map<String, String> configs = new HashMap<>(groupConfigs);
        configs.put("share.auto.offset.reset", "earliest");
        List<AlterConfigOp> changes = configs.entrySet().stream()
            .map(each -> new AlterConfigOp(new ConfigEntry(each.getKey(), each.getValue()), AlterConfigOp.OpType.SET))
            .toList();
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, name), changes)).all().get();
        admin.createTopics(List.of(new NewTopic(name, 1, (short) 1))).all().get();
        produce(values);
    }

    private void produce(String... values) {
        try (KafkaProducer<String, String> producer = producer(Map.of("linger.ms", 30_000))) {
            for (String value : values) {
                producer.send(new ProducerRecord<>(name, value));
            }
        }
    }

    private KafkaProducer<String, String> producer(Map<String, Object> extra) {
        Map<String, Object> configs = new HashMap<>(extra);
        configs.put("bootstrap.servers", bootstrap);
        return new KafkaProducer<>(configs, new StringSerializer(), new StringSerializer());
    }

    private KafkaShareConsumer<String, String> consumer(Map<String, Object> extra) {
        Map<String, Object> configs = new HashMap<>(extra);
        configs.put("bootstrap.servers", bootstrap);
        configs.put("group.id", name);
        KafkaShareConsumer<String, String> consumer =
            new KafkaShareConsumer<>(configs, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(name));
        return consumer;
    }

    /** Polls until there are records. */
    private List<ConsumerRecord<String, String>> poll(KafkaShareConsumer<String, String> consumer) throws Exception {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        until(() -> {
            consumer.poll(POLL).forEach(records::add);
            return !records.isEmpty();
        });
        observed.add(String.join(" ",
            records.stream().map(each -> each.value() + "#" + each.deliveryCount().orElseThrow()).toList()));
        return records;
    }

    private void commit(KafkaShareConsumer<String, String> consumer) {
        consumer.commitSync().values().forEach(result -> result.ifPresent(error -> observed.add("commit " + error)));
    }

    private static void until(Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (!condition.call()) {
            if (System.nanoTime() > deadline) {
                throw new IllegalStateException("timed out after " + TIMEOUT);
            }
        }
    }
}
