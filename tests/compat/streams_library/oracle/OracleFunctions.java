import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import org.apache.kafka.streams.kstream.Windowed;

/** The callbacks of a case. functions.ts has the same ones, and describes them. */
final class OracleFunctions {
  private static final List<String> KEYS = List.of("a", "b", "a\0");
  private static final int VALUE_CHARS_MAX = 32;

  private OracleFunctions() {}

  /** Returns a key without its windows, or a value, as a string. Null stays null. */
  static String text(Object item) {
    if (item instanceof Windowed<?> windowed) return text(windowed.key());
    return item == null ? null : item.toString();
  }

  static int hash(String text) {
    int state = 0x811c9dc5;
    for (int i = 0; i < text.length(); i++) state = (state ^ text.charAt(i)) * 0x01000193;
    return ((state ^ (state >>> 15)) * 0x2c1b3c6d) >>> 8;
  }

  private static String callText(String id, Object... args) {
    return Arrays.stream(args)
        .map(arg -> String.valueOf(text(arg)))
        .collect(Collectors.joining(",", id + "(", ")"));
  }

  static Object compute(String fn, String id, Object... args) {
    if (fn.equals("first")) return args[0];
    String text = callText(id, args);
    if (fn.equals("fewValues")) return "f" + hash(text) % 2;
    if (fn.equals("sometimesNull") && hash(text) % 4 == 0) return null;
    return text.length() > VALUE_CHARS_MAX ? "#" + Integer.toString(hash(text), 36) : text;
  }

  static List<Object> expand(String fn, String id, Object... args) {
    List<Object> values = new ArrayList<>();
    Object[] indexed = Arrays.copyOf(args, args.length + 1);
    for (int i = 0; i < hash(callText(id, args)) % 3; i++) {
      indexed[args.length] = i;
      values.add(compute(fn, id, indexed));
    }
    return values;
  }

  static Object select(String fn, String id, Object value, Object key) {
    if (fn.equals("sameKey")) return text(key);
    if (fn.equals("oneKey")) return KEYS.get(0);
    int choices = fn.equals("byValue") ? KEYS.size() : KEYS.size() + 1;
    int index = hash(callText(id, value)) % choices;
    return index < KEYS.size() ? KEYS.get(index) : null;
  }

  static boolean accepts(String fn, String id, Object value, Object key) {
    if (fn.equals("notNull")) return value != null;
    if (fn.equals("byKey")) return !KEYS.get(hash(id) % KEYS.size()).equals(text(key));
    return hash(callText(id, value, key)) % (fn.equals("half") ? 2 : 4) != 0;
  }

  static long eventTime(Object value) {
    return Long.parseLong(text(value).split("@")[1]);
  }
}
