/** The headers that Kafka Connect, Kafka Streams, Spring and Spring Cloud Stream add to a dead letter. */
import type { Record } from "../protocol/records/read.ts";

/** The headers that name the topic a record came from, in lowercase. */
export const ORIGIN_HEADERS: readonly string[] = [
  "__connect.errors.topic",
  "__streams.errors.topic",
  "kafka_dlt-original-topic",
  "x-original-topic",
];

/** All headers that describe the failure. */
export const FAILURE_HEADERS =
  /^(?:__connect\.errors\.|__streams\.errors\.|kafka_dlt-|x-original-|x-exception)/i;

const ORIGIN_HEADER_LENGTHS = new Set(ORIGIN_HEADERS.map(({ length }) => length));
const NO_TOPICS: readonly string[] = [];
const decoder = new TextDecoder();

/** Whether a header holds an exception's text, which often quotes the record. */
export function isExceptionText(header: string): boolean {
  return FAILURE_HEADERS.test(header) && /(?:message|stacktrace)$/i.test(header);
}

/** The topics that a record came from according to its headers; several if it failed more than once. */
export function originTopics(headers: Record["headers"]): readonly string[] {
  let topics: string[] | null = null;
  for (const [name, value] of headers) {
    if (value === null || !ORIGIN_HEADER_LENGTHS.has(name.length)) continue;
    if (!ORIGIN_HEADERS.includes(decoder.decode(name).toLowerCase())) continue;
    (topics ??= []).push(decoder.decode(value));
  }
  return topics ?? NO_TOPICS;
}
