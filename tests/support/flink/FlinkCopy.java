import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.CheckpointListener;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.runtime.state.FunctionInitializationContext;
import org.apache.flink.runtime.state.FunctionSnapshotContext;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Copies a topic exactly once in a local Flink cluster.
 *
 * <pre>
 * FlinkCopy HOST:PORT INPUT OUTPUT INCREMENTING|POOLING PARALLELISM CHECKPOINT_DIRECTORY [CHECKPOINT]
 * </pre>
 *
 * With CHECKPOINT, it resumes from there. Without, it prints "halted CHECKPOINT" and exits when only its
 * first subtask has committed the transaction of that checkpoint.
 */
public final class FlinkCopy {
    /** The broker's maximum, so that only Flink can end a transaction during the test. */
    private static final String TRANSACTION_TIMEOUT_MS = "900000";

    public static void main(String[] args) throws Exception {
        Configuration config = Configuration.fromMap(Map.of(
            "parallelism.default", args[4],
            "execution.checkpointing.dir", "file://" + args[5],
            "execution.checkpointing.interval", "500 ms",
            "execution.checkpointing.min-pause", "500 ms",
            "restart-strategy.type", "none",
            "io.tmp.dirs", args[5],
            "jobmanager.bind-host", "127.0.0.1",
            "rest.bind-address", "127.0.0.1"));
        if (args.length > 6) {
            config.setString("execution.state-recovery.path", "file://" + args[5] + "/" + args[6]);
        }
        KafkaSource<String> source = KafkaSource.<String>builder()
            .setBootstrapServers(args[0])
            .setTopics(args[1])
            .setGroupId(args[2])
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
        KafkaSink<String> sink = KafkaSink.<String>builder()
            .setBootstrapServers(args[0])
            .setRecordSerializer(KafkaRecordSerializationSchema.builder()
                .setTopic(args[2])
                .setValueSerializationSchema(new SimpleStringSchema())
                .build())
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix(args[2])
            .setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(args[3]))
            .setProperty("transaction.timeout.ms", TRANSACTION_TIMEOUT_MS)
            .build();
        StreamExecutionEnvironment environment = StreamExecutionEnvironment.createLocalEnvironment(config);
        environment.fromSource(source, WatermarkStrategy.noWatermarks(), "input").uid("input")
            .map(new Crash()).uid("crash")
            .sinkTo(sink).uid("output");
        environment.execute();
    }

    /** It shares a thread with its subtask's committer, which Flink notifies of a checkpoint first. */
    private static final class Crash extends RichMapFunction<String, String>
        implements CheckpointedFunction, CheckpointListener {
        private static final int RECORDS_BEFORE_CRASH = 200;
        private static final long RECORD_DELAY_MS = 5;
        /** Lets the records after the checkpoint reach the broker, so that the restore must abort them. */
        private static final long HALT_DELAY_MS = 3000;

        private static final AtomicInteger READY_SUBTASKS = new AtomicInteger();
        /** The first subtask that reaches a checkpoint decides for all whether it is the last. */
        private static final Map<Long, Boolean> IS_LAST = new ConcurrentHashMap<>();
        /** The last checkpoint completes only once the first subtask has a record in its next transaction. */
        private static final CountDownLatch NEXT_RECORD = new CountDownLatch(1);

        private boolean isRestored;
        private boolean isPastLast;
        private boolean isBlocked;
        private int records;

        @Override
        public void initializeState(FunctionInitializationContext context) {
            isRestored = context.isRestored();
        }

        @Override
        public String map(String value) throws InterruptedException {
            if (!isRestored) {
                Thread.sleep(isBlocked ? Long.MAX_VALUE : RECORD_DELAY_MS);
                if (isPastLast) {
                    NEXT_RECORD.countDown();
                }
                if (++records == RECORDS_BEFORE_CRASH) {
                    READY_SUBTASKS.incrementAndGet();
                }
            }
            return value;
        }

        @Override
        public void snapshotState(FunctionSnapshotContext context) throws InterruptedException {
            var task = getRuntimeContext().getTaskInfo();
            isPastLast = IS_LAST.computeIfAbsent(
                context.getCheckpointId(), id -> READY_SUBTASKS.get() == task.getNumberOfParallelSubtasks());
            isBlocked = isPastLast && task.getIndexOfThisSubtask() > 0;
            if (isBlocked) {
                NEXT_RECORD.await();
            }
        }

        @Override
        public void notifyCheckpointComplete(long id) throws InterruptedException {
            if (IS_LAST.getOrDefault(id, false)) {
                Thread.sleep(HALT_DELAY_MS);
                System.out.println("halted " + getRuntimeContext().getJobInfo().getJobId() + "/chk-" + id);
                Runtime.getRuntime().halt(1);
            }
        }
    }
}
