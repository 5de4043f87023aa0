import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.debezium.connector.postgresql.PostgresConnectorTask;
import java.nio.charset.StandardCharsets;
import java.sql.DriverManager;
import java.util.*;
import org.apache.kafka.common.metrics.PluginMetrics;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.source.*;
import org.apache.kafka.connect.storage.OffsetStorageReader;

/** Runs Debezium's task on the cases from standard input, and prints each record as a line of JSON. */
public class RecordEvents {
  static final ObjectMapper JSON = new ObjectMapper();
  static final JsonConverter CONVERTER = new JsonConverter();
  static final long CASE_TIMEOUT_MS = 60_000;

  record Context(Map<String, String> configs) implements SourceTaskContext, OffsetStorageReader {
    public OffsetStorageReader offsetStorageReader() { return this; }
    public PluginMetrics pluginMetrics() { return null; }
    public <T> Map<String, Object> offset(Map<String, T> partition) { return null; }
    public <T> Map<Map<String, T>, Map<String, Object>> offsets(Collection<Map<String, T>> partitions) {
      return new HashMap<>();
    }
  }

  static String encode(Schema schema, Object value) {
    byte[] bytes = CONVERTER.fromConnectData("", schema, value);
    return bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
  }

  static void print(String name, SourceRecord record) throws Exception {
    var line = JSON.createObjectNode().put("case", name).put("topic", record.topic());
    line.put("key", encode(record.keySchema(), record.key()));
    line.put("value", encode(record.valueSchema(), record.value()));
    var headers = line.putArray("headers");
    for (var header : record.headers()) {
      headers.addArray().add(header.key()).add(encode(header.schema(), header.value()));
    }
    System.out.write((line + "\n").getBytes(StandardCharsets.UTF_8));
  }

  static void run(JsonNode testCase) throws Exception {
    Map<String, String> config = new HashMap<>();
    testCase.get("config").properties().forEach(e -> config.put(e.getKey(), e.getValue().asText()));
    String name = config.get("slot.name");
    String url = "jdbc:postgresql://127.0.0.1:" + config.get("database.port") + "/" + config.get("database.dbname");
    var task = new PostgresConnectorTask();
    try (var sql = DriverManager.getConnection(url, config.get("database.user"), config.get("database.password")).createStatement()) {
      sql.execute(testCase.get("setup").asText());
      task.initialize(new Context(config));
      task.start(config);
      boolean isStreaming = false;
      for (long end = System.currentTimeMillis() + CASE_TIMEOUT_MS; System.currentTimeMillis() < end;) {
        for (var record : Objects.requireNonNullElse(task.poll(), List.<SourceRecord>of())) {
          if (record.topic().endsWith("the_end")) return;
          print(name, record);
        }
        if (isStreaming) continue;
        isStreaming = sql.executeQuery("SELECT FROM pg_stat_activity WHERE query LIKE 'START_REPLICATION SLOT \"" + name + "\"%'").next();
        if (isStreaming) for (var change : testCase.get("changes")) sql.execute(change.asText());
      }
      throw new IllegalStateException("case " + name + " timed out");
    } finally {
      task.stop();
    }
  }

  public static void main(String[] arguments) throws Exception {
    CONVERTER.configure(Map.of("replace.null.with.default", "false"), false);
    int status = 0;
    for (var testCase : JSON.readTree(System.in)) {
      try {
        run(testCase);
      } catch (Exception error) {
        error.printStackTrace();
        status = 1;
      }
    }
    System.out.flush();
    System.exit(status);
  }
}
