import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.processor.Cancellable;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.Punctuator;
import org.apache.kafka.streams.processor.api.Processor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;

/** The custom processors of a case. processors.ts has the same ones, and describes them. */
final class OracleProcessor implements Processor<Object, Object, Object, Object> {
  private static final int LIMIT_RECORDS = 8;

  private final String id;
  private final JsonNode spec;
  private final String type;
  private ProcessorContext<Object, Object> context;
  private KeyValueStore<Object, Object> store;
  private int received;

  OracleProcessor(String id, JsonNode spec) {
    this.id = id;
    this.spec = spec;
    this.type = spec.get("type").asText();
  }

  @Override
  public void init(ProcessorContext<Object, Object> context) {
    this.context = context;
    if (spec.has("store")) store = context.getStateStore(spec.get("store").asText());
    startTimers(false);
  }

  @Override
  public void process(Record<Object, Object> record) {
    if (received++ == 0) startTimers(true);
    if (type.equals("rewrite")) {
      rewrite(record);
    } else if (type.equals("limit")) {
      if (received <= LIMIT_RECORDS) context.forward(record);
    } else if (record.key() != null) {
      Object previous = store.get(record.key());
      if (record.value() == null) store.delete(record.key());
      else store.put(record.key(), record.value());
      if (type.equals("swap")) context.forward(record.withValue(previous));
    }
  }

  private void rewrite(Record<Object, Object> record) {
    Object value = record.value();
    Object key = OracleFunctions.select("sometimesNull", id, value, record.key());
    Object clocks =
        OracleFunctions.compute(
            "concat",
            id,
            value,
            record.timestamp(),
            context.currentStreamTimeMs(),
            context.currentSystemTimeMs());
    long timestamp = Math.max(0, record.timestamp() + OracleFunctions.hash(id + value) % 9 - 4);
    RecordHeaders headers = new RecordHeaders(record.headers().toArray());
    context.forward(new Record<>(key, clocks, timestamp, headers.add(id, null)));
  }

  private void startTimers(boolean isLazy) {
    JsonNode timers = spec.get("timers");
    for (int index = 0; index < timers.size(); index++) {
      if (timers.get(index).get("isLazy").asBoolean() == isLazy) new Timer(timers.get(index), index);
    }
  }

  private final class Timer implements Punctuator {
    private final int index;
    private final int calls;
    private final Cancellable handle;
    private int called;

    Timer(JsonNode schedule, int index) {
      this.index = index;
      this.calls = schedule.get("calls").asInt();
      PunctuationType clock =
          schedule.get("clock").asText().equals("streamTime")
              ? PunctuationType.STREAM_TIME
              : PunctuationType.WALL_CLOCK_TIME;
      handle = context.schedule(Duration.ofMillis(schedule.get("interval").asLong()), clock, this);
    }

    @Override
    public void punctuate(long timestamp) {
      if (++called == calls) handle.cancel();
      Object tick =
          OracleFunctions.compute("concat", id, index, timestamp, context.currentStreamTimeMs());
      context.forward(new Record<>("a", tick, timestamp));
      if (!type.equals("buffer")) return;
      try (KeyValueIterator<Object, Object> entries =
          called % 2 == 0 ? store.range("a\0", "b") : store.all()) {
        while (entries.hasNext()) {
          KeyValue<Object, Object> entry = entries.next();
          store.delete(entry.key);
          context.forward(new Record<>(entry.key, entry.value, timestamp));
        }
      }
    }
  }
}
