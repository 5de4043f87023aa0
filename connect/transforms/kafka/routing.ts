/** The transformations that decide where a record goes: RegexRouter, TimestampRouter and Filter. */
import { customKey, key } from "../../config/config_def.ts";
import { dateFormatter } from "../../config/java_date_format.ts";
import { patternKey } from "../../config/java_pattern.ts";
import { DataError } from "../../data/errors.ts";
import { compileRoute, transformation } from "../definition.ts";

export const filter = transformation({}, () => () => null);

export const regexRouter = transformation({
  regex: patternKey({
    doc: "Java regular expression that the whole topic name must match.",
    importance: "HIGH",
  }),
  replacement: key.string({
    doc: "New topic name, in which `$1` and `${name}` are groups of the regex.",
    importance: "HIGH",
  }),
}, ({ regex, replacement }) => {
  const route = compileRoute(regex, "replacement", replacement);
  return (record) => {
    const topic = route(record.topic);
    return topic === null ? record : { ...record, topic };
  };
});

export const timestampRouter = transformation({
  "topic.format": key.string({
    doc: "New topic name, with the placeholders `${topic}` and `${timestamp}`.",
    default: "${topic}-${timestamp}",
    importance: "HIGH",
  }),
  "timestamp.format": customKey("STRING", {
    doc: "`SimpleDateFormat` pattern for the record's timestamp, in UTC.",
    default: "yyyyMMdd",
    importance: "HIGH",
  }, dateFormatter),
}, (settings) => (record) => {
  if (record.timestamp === null) {
    throw new DataError(`Timestamp missing on record of topic ${record.topic}`);
  }
  const timestamp = settings["timestamp.format"](record.timestamp);
  const topic = settings["topic.format"]
    .replaceAll("${topic}", () => record.topic)
    .replaceAll("${timestamp}", () => timestamp);
  return { ...record, topic };
});
