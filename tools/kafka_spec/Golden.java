import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.File;
import java.nio.ByteBuffer;
import java.util.*;
import java.util.zip.ZipFile;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.ObjectSerializationCache;

/** Reads a JSON array of samples, and prints it with the bytes that Kafka's classes write for each. */
public class Golden {
  public static void main(String[] args) throws Exception {
    var json = new ObjectMapper();
    var converters = converters();
    JsonNode samples = json.readTree(System.in);
    for (JsonNode sample : samples) {
      String name = sample.get("name").asText();
      short version = sample.get("version").shortValue();
      var message = (Message) Class.forName(converters.getOrDefault(name, converters.get(name + "Data")))
          .getMethod("read", JsonNode.class, short.class).invoke(null, sample.get("json"), version);
      var cache = new ObjectSerializationCache();
      var bytes = ByteBuffer.allocate(message.size(cache, version));
      message.write(new ByteBufferAccessor(bytes), cache, version);
      ((ObjectNode) sample).put("hex", HexFormat.of().formatHex(bytes.array()));
    }
    json.writeValue(System.out, samples);
  }

  /** Returns the class names of Kafka's JSON converters, by the name of their message class. */
  static Map<String, String> converters() throws Exception {
    var converters = new HashMap<String, String>();
    for (String path : System.getProperty("java.class.path").split(File.pathSeparator)) {
      try (var jar = new ZipFile(path)) {
        for (var entry : Collections.list(jar.entries())) {
          if (!entry.getName().endsWith("JsonConverter.class")) continue;
          String name = entry.getName().replace(".class", "").replace('/', '.');
          converters.put(name.replaceAll(".*\\.|JsonConverter$", ""), name);
        }
      }
    }
    return converters;
  }
}
