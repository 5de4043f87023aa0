import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.confluent.connect.avro.AvroData;
import io.confluent.connect.avro.AvroDataConfig;
import io.confluent.kafka.serializers.NonRecordContainer;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.concurrent.Callable;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.data.Values;
import org.apache.kafka.connect.json.JsonConverter;

/** Reads one case per line, and prints Java's results for it. A result is null if Java throws. */
public class ConverterOracle {
  private static final ObjectMapper MAPPER = new ObjectMapper();
  private static final Map<Map<String, String>, JsonConverter> CONVERTERS = new HashMap<>();
  private static final Map<String, String> VERBATIM = Map.of("replace.null.with.default", "false");

  public static void main(String[] arguments) throws Exception {
    var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    var out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
    for (String line; (line = lines.readLine()) != null; ) {
      JsonNode given = MAPPER.readTree(line);
      Map<String, String> config = new HashMap<>();
      given.path("config").properties().forEach(e -> config.put(e.getKey(), e.getValue().asText()));
      String input = given.get("input").asText();
      ObjectNode results = MAPPER.createObjectNode();
      switch (given.get("kind").asText()) {
        case "value" -> value(results, input, config);
        case "avro" -> avro(results, input, given.get("hex").asText(), config);
        case "header" -> put(results, "json", () -> json(Values.parseString(input), VERBATIM));
        case "bits" -> bits(results, ByteBuffer.wrap(HexFormat.of().parseHex(input)));
        default -> throw new IllegalArgumentException(line);
      }
      out.println(MAPPER.writeValueAsString(results));
    }
    out.flush();
  }

  private static void put(ObjectNode results, String name, Callable<String> result) {
    try {
      results.put(name, result.call());
    } catch (Exception e) {
      results.putNull(name);
    }
  }

  private static JsonConverter converter(Map<String, String> config) {
    return CONVERTERS.computeIfAbsent(config, key -> {
      var converter = new JsonConverter(false);
      converter.configure(key, false);
      return converter;
    });
  }

  private static String json(SchemaAndValue data, Map<String, String> config) {
    byte[] bytes = converter(config).fromConnectData("t", data.schema(), data.value());
    return new String(bytes, StandardCharsets.UTF_8);
  }

  private static void bits(ObjectNode results, ByteBuffer bits) {
    results.put("double", Double.toString(bits.getDouble(0)));
    results.put("float", Float.toString(bits.getFloat(0)));
  }

  private static void value(ObjectNode results, String envelope, Map<String, String> config) {
    var data = converter(VERBATIM).toConnectData("t", envelope.getBytes(StandardCharsets.UTF_8));
    put(results, "json", () -> json(data, config));
    put(results, "string", () -> String.valueOf(data.value()));
    put(results, "header", () -> Values.convertToString(data.schema(), data.value()));
    var avro = new AvroData(new AvroDataConfig(config));
    put(results, "avroSchema", () -> avro.fromConnectSchema(data.schema()).toString());
    put(results, "avroHex", () -> {
      Object datum = avro.fromConnectData(data.schema(), data.value());
      if (datum instanceof NonRecordContainer container) datum = container.getValue();
      var bytes = new ByteArrayOutputStream();
      new GenericDatumWriter<>(avro.fromConnectSchema(data.schema()))
          .write(datum, EncoderFactory.get().directBinaryEncoder(bytes, null));
      return HexFormat.of().formatHex(bytes.toByteArray());
    });
    put(results, "avroRead", () -> {
      String schema = results.get("avroSchema").textValue();
      return json(read(schema, results.get("avroHex").textValue(), config), VERBATIM);
    });
  }

  private static void avro(ObjectNode results, String schema, String hex, Map<String, String> config) {
    put(results, "avroRead", () -> json(read(schema, hex, config), VERBATIM));
    put(results, "avroSchema", () -> new AvroData(new AvroDataConfig(config))
        .fromConnectSchema(read(schema, hex, config).schema()).toString());
  }

  private static SchemaAndValue read(String text, String hex, Map<String, String> config)
      throws Exception {
    Schema schema = new Schema.Parser().parse(text);
    var decoder = DecoderFactory.get().binaryDecoder(HexFormat.of().parseHex(hex), null);
    Object datum = new GenericDatumReader<>(schema).read(null, decoder);
    return new AvroData(new AvroDataConfig(config)).toConnectData(schema, datum);
  }
}
