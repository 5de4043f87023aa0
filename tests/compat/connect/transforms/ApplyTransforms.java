import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.kafka.connect.data.Field;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaBuilder;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.connector.ConnectRecord;
import org.apache.kafka.connect.header.ConnectHeaders;
import org.apache.kafka.connect.header.Header;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.transforms.Transformation;
import org.apache.kafka.connect.transforms.predicates.Predicate;

/**
 * Reads one case per line, applies its transformation or predicate to its records, and prints the
 * outcomes. tests/support/connect/transforms/encoding.ts defines the format.
 */
public class ApplyTransforms {
    static final ObjectMapper JSON = new ObjectMapper();
    static final String DATA = "org.apache.kafka.connect.data.";
    static final long DAY_MS = 86_400_000L;

    public static void main(String[] args) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var output = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        for (String line; (line = input.readLine()) != null;) {
            JsonNode testCase = JSON.readTree(line);
            var outcomes = new ArrayList<Object>();
            for (JsonNode record : testCase.get("records")) outcomes.add(outcome(testCase, readRecord(record)));
            output.println(JSON.writeValueAsString(outcomes));
        }
        output.flush();
    }

    /** Each record gets a new instance, because some of Debezium's caches depend on the order of records. */
    @SuppressWarnings({"unchecked", "rawtypes"})
    static Object outcome(JsonNode testCase, ConnectRecord record) throws Exception {
        Object plugin = Class.forName(testCase.get("className").asText()).getConstructor().newInstance();
        try {
            ((org.apache.kafka.common.Configurable) plugin).configure(JSON.convertValue(testCase.get("config"), Map.class));
        } catch (RuntimeException e) {
            return "invalid config: " + e;
        }
        try {
            if (plugin instanceof Predicate predicate) return predicate.test(record);
            ConnectRecord<?> result = ((Transformation) plugin).apply(record);
            return result == null ? null : writeRecord(result);
        } catch (RuntimeException e) {
            return "bad record: " + e;
        }
    }

    static ConnectRecord<?> readRecord(JsonNode node) {
        var headers = new ConnectHeaders();
        for (JsonNode header : node.get(5)) {
            Schema schema = readSchema(header.get(1).get(0));
            headers.add(header.get(0).asText(), readValue(schema, header.get(1).get(1)), schema);
        }
        String topic = node.get(0).asText();
        Integer partition = node.get(1).isNull() ? null : node.get(1).asInt();
        Long timestamp = node.get(2).isNull() ? null : node.get(2).asLong();
        Schema keySchema = readSchema(node.get(3).get(0)), valueSchema = readSchema(node.get(4).get(0));
        Object key = readValue(keySchema, node.get(3).get(1)), value = readValue(valueSchema, node.get(4).get(1));
        if (node.get(6).isNull()) {
            return new SourceRecord(null, null, topic, partition, keySchema, key, valueSchema, value, timestamp, headers);
        }
        return new SinkRecord(topic, partition, keySchema, key, valueSchema, value, node.get(6).asLong(), timestamp,
            org.apache.kafka.common.record.TimestampType.CREATE_TIME, headers);
    }

    static List<Object> writeRecord(ConnectRecord<?> record) {
        var headers = new ArrayList<Object>();
        for (Header header : record.headers()) headers.add(List.of(header.key(), writePart(header.schema(), header.value())));
        return Arrays.asList(record.topic(), record.kafkaPartition(), record.timestamp(),
            writePart(record.keySchema(), record.key()), writePart(record.valueSchema(), record.value()), headers,
            record instanceof SinkRecord sink ? sink.kafkaOffset() : null);
    }

    static List<Object> writePart(Schema schema, Object value) {
        return Arrays.asList(writeSchema(schema), writeValue(schema, value));
    }

    static Schema readSchema(JsonNode node) {
        if (node.isNull()) return null;
        SchemaBuilder builder = switch (node.get("type").asText()) {
            case "array" -> SchemaBuilder.array(readSchema(node.get("items")));
            case "map" -> SchemaBuilder.map(readSchema(node.get("keys")), readSchema(node.get("values")));
            default -> SchemaBuilder.type(Schema.Type.valueOf(node.get("type").asText().toUpperCase(Locale.ROOT)));
        };
        for (JsonNode field : node.path("fields")) builder.field(field.get(0).asText(), readSchema(field.get(1)));
        for (JsonNode entry : node.path("parameters")) builder.parameter(entry.get(0).asText(), entry.get(1).asText());
        if (node.get("optional").asBoolean()) builder.optional();
        if (node.has("name")) builder.name(node.get("name").asText());
        if (node.has("version")) builder.version(node.get("version").asInt());
        if (node.has("doc")) builder.doc(node.get("doc").asText());
        if (node.has("default")) builder.defaultValue(readValue(builder, node.get("default")));
        return builder.build();
    }

    static Map<String, Object> writeSchema(Schema schema) {
        if (schema == null) return null;
        var node = new LinkedHashMap<String, Object>();
        node.put("type", schema.type().getName());
        node.put("optional", schema.isOptional());
        node.put("name", schema.name());
        node.put("version", schema.version());
        node.put("doc", schema.doc());
        if (schema.parameters() != null) {
            node.put("parameters", schema.parameters().entrySet().stream().map(e -> List.of(e.getKey(), e.getValue())).toList());
        }
        node.put("default", writeValue(schema, schema.defaultValue()));
        switch (schema.type()) {
            case ARRAY -> node.put("items", writeSchema(schema.valueSchema()));
            case MAP -> {
                node.put("keys", writeSchema(schema.keySchema()));
                node.put("values", writeSchema(schema.valueSchema()));
            }
            case STRUCT -> node.put("fields", schema.fields().stream().map(f -> List.of(f.name(), writeSchema(f.schema()))).toList());
            default -> { }
        }
        node.values().removeIf(Objects::isNull);
        return node;
    }

    static Object readValue(Schema schema, JsonNode node) {
        if (node.isNull()) return null;
        if (node.isBoolean()) return node.asBoolean();
        if (node.isTextual()) return readScalar(schema, node.asText().charAt(0), node.asText().substring(2));
        if (node.has("struct")) {
            var struct = new Struct(schema);
            for (Field field : schema.fields()) {
                Object value = readValue(field.schema(), node.get("struct").get(field.index()));
                if (value != null) struct.put(field, value);
            }
            return struct;
        }
        Schema values = schema == null ? null : schema.valueSchema();
        var list = new ArrayList<Object>();
        var map = new LinkedHashMap<Object, Object>();
        if (node.isArray()) for (JsonNode item : node) list.add(readValue(values, item));
        for (JsonNode entry : node.path("map")) map.put(readValue(null, entry.get(0)), readValue(values, entry.get(1)));
        return node.isArray() ? list : map;
    }

    static Object readScalar(Schema schema, char tag, String text) {
        if (tag == 's') return text;
        if (tag == 'b') return HexFormat.of().parseHex(text);
        if (tag == 'd') return new BigDecimal(new BigInteger(text.split(":")[0]), Integer.parseInt(text.split(":")[1]));
        Schema.Type type = schema == null ? Schema.Type.INT64 : schema.type();
        if (tag == 'f') {
            double number = Double.longBitsToDouble(Long.parseLong(text));
            return type == Schema.Type.FLOAT32 ? (Object) (float) number : (Object) number;
        }
        long number = Long.parseLong(text);
        String name = schema == null ? null : schema.name();
        if ((DATA + "Date").equals(name)) return new Date(number * DAY_MS);
        if (tag == 't' || (DATA + "Time").equals(name) || (DATA + "Timestamp").equals(name)) return new Date(number);
        return switch (type) {
            case INT8 -> (Object) (byte) number;
            case INT16 -> (Object) (short) number;
            case INT32 -> (Object) (int) number;
            default -> (Object) number;
        };
    }

    static Object writeValue(Schema schema, Object value) {
        if (value == null || value instanceof Boolean) return value;
        if (value instanceof String) return "s:" + value;
        if (value instanceof byte[] bytes) return "b:" + HexFormat.of().formatHex(bytes);
        if (value instanceof BigDecimal decimal) return "d:" + decimal.unscaledValue() + ":" + decimal.scale();
        if (value instanceof Float && schema == null) value = Double.valueOf(value.toString());
        if (value instanceof Float || value instanceof Double) return "f:" + Double.doubleToLongBits(((Number) value).doubleValue());
        if (value instanceof Number) return "i:" + value;
        if (value instanceof Date date) {
            if (schema == null) return "t:" + date.getTime();
            return "i:" + date.getTime() / ((DATA + "Date").equals(schema.name()) ? DAY_MS : 1);
        }
        if (value instanceof Struct struct) {
            return Map.of("struct", struct.schema().fields().stream().map(f -> writeValue(f.schema(), struct.getWithoutDefault(f.name()))).toList());
        }
        Schema values = schema == null ? null : schema.valueSchema();
        if (value instanceof List<?> list) return list.stream().map(item -> writeValue(values, item)).toList();
        return Map.of("map", ((Map<?, ?>) value).entrySet().stream()
            .sorted(Comparator.comparing(e -> e.getKey().toString()))
            .map(e -> Arrays.asList(writeValue(null, e.getKey()), writeValue(values, e.getValue()))).toList());
    }
}
