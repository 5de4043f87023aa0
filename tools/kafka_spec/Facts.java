import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.File;
import java.lang.reflect.Field;
import java.util.*;
import java.util.zip.ZipFile;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.protocol.Errors;

/**
 * Prints the `KafkaFacts` (facts.ts) of the Kafka on the class path, as the last line of output.
 * Server classes move between releases, so they are found by reflection.
 */
public class Facts {
  static final String KAFKA = "org.apache.kafka.";
  static final ObjectMapper JSON = new ObjectMapper().enable(JsonParser.Feature.ALLOW_COMMENTS);
  static final List<String> unreadable = new ArrayList<>();

  public static void main(String[] args) throws Exception {
    var facts = new TreeMap<String, Object>();
    var build = new Properties();
    build.load(Errors.class.getResourceAsStream("/kafka/kafka-version.properties"));
    facts.put("version", build.get("version"));
    facts.put("messages", messages());
    facts.put("errors", errors());
    facts.put("features", features());
    facts.put("configs", configs());
    facts.put("unreadable", unreadable);
    System.out.println(JSON.writeValueAsString(facts));
  }

  static Collection<JsonNode> messages() throws Exception {
    var messages = new TreeMap<String, JsonNode>();
    for (String path : System.getProperty("java.class.path").split(File.pathSeparator)) {
      if (!new File(path).getName().matches("kafka(?!-streams).*\\.jar")) continue;
      try (var jar = new ZipFile(path)) {
        for (var entry : Collections.list(jar.entries())) {
          if (!entry.getName().matches("(.*/)?(message|metadata)/\\w+\\.json")) continue;
          JsonNode message = JSON.readTree(jar.getInputStream(entry));
          for (JsonNode node : message.findParents("about")) ((ObjectNode) node).remove("about");
          messages.put(message.get("name").asText(), message);
        }
      }
    }
    return messages.values();
  }

  static Map<String, Object> errors() {
    var errors = new TreeMap<String, Object>();
    for (Errors error : Errors.values()) {
      boolean retriable = error.exception() instanceof RetriableException;
      errors.put(error.name(), new TreeMap<>(Map.of("code", error.code(), "retriable", retriable)));
    }
    return errors;
  }

  static Map<String, Object> features() throws Exception {
    var features = new TreeMap<String, Object>();
    String common = KAFKA + "server.common.";
    Object latest = find("metadata.version", common + "MetadataVersion#LATEST_PRODUCTION");
    if (latest != null) features.put("metadata.version", call(latest, "featureLevel"));
    Object others = find("features",
        common + "Feature#PRODUCTION_FEATURES", common + "Features#PRODUCTION_FEATURES");
    for (Object feature : others == null ? List.of() : (List<?>) others) {
      features.put((String) call(feature, "featureName"), call(feature, "latestProduction"));
    }
    return features;
  }

  static Map<String, Object> configs() throws Exception {
    var configs = new TreeMap<String, Object>();
    var modes = (Map<?, ?>) find("update modes",
        KAFKA + "server.config.DynamicBrokerConfig#dynamicConfigUpdateModes()",
        "kafka.server.DynamicBrokerConfig#dynamicConfigUpdateModes()");
    addConfigs(configs, "broker", modes,
        KAFKA + "server.config.AbstractKafkaConfig#CONFIG_DEF", "kafka.server.KafkaConfig$#configDef");
    addConfigs(configs, "topic", null,
        KAFKA + "storage.internals.log.LogConfig#CONFIG",
        "kafka.log.LogConfig$#kafka$log$LogConfig$$configDef");
    addConfigs(configs, "group", null,
        KAFKA + "coordinator.group.GroupConfig#CONFIG_DEF", KAFKA + "coordinator.group.GroupConfig#CONFIG");
    addConfigs(configs, "client-metrics", null, KAFKA + "server.metrics.ClientMetricsConfigs#configDef()");
    return configs;
  }

  static void addConfigs(Map<String, Object> configs, String set, Map<?, ?> modes, String... members)
      throws Exception {
    var definition = (ConfigDef) find(set + " configs", members);
    if (definition == null) return;
    for (var key : definition.configKeys().values()) {
      var config = new TreeMap<String, Object>();
      config.put("type", key.type.name().toLowerCase(Locale.ROOT));
      config.put("default", key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : "<required>");
      config.put("internal", key.internalConfig);
      if (key.validator instanceof ConfigDef.Range) config.put("range", key.validator.toString());
      if (modes != null) config.put("update", Objects.toString(modes.get(key.name), "read-only"));
      configs.put(set + " " + key.name, config);
    }
  }

  /** Returns the first static `Class#field` or `Class#method()` that exists, or reports `subject`. */
  static Object find(String subject, String... members) throws Exception {
    for (String member : members) {
      String[] parts = member.split("[#(]");
      try {
        Class<?> type = Class.forName(parts[0]);
        if (member.endsWith("()")) return type.getMethod(parts[1]).invoke(null);
        Field field = type.getDeclaredField(parts[1]);
        field.setAccessible(true);
        return field.get(null);
      } catch (ClassNotFoundException | NoSuchFieldException | NoSuchMethodException absent) {
        // This member belongs to another release.
      }
    }
    unreadable.add(subject);
    return null;
  }

  static Object call(Object target, String method) throws Exception {
    return target.getClass().getMethod(method).invoke(target);
  }
}
