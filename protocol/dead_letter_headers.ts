/** The headers of a share group's dead letter (KIP-1191). All values are text. */

export const DEAD_LETTER_HEADER_PREFIX = "__dlq.errors.";

const named = (suffix: string): string => DEAD_LETTER_HEADER_PREFIX + suffix;

/** Apache Kafka writes the first six, in this order. The others are Takhin's additions. */
export const DeadLetterHeader = {
  TOPIC: named("topic"),
  PARTITION: named("partition"),
  OFFSET: named("offset"),
  GROUP: named("group"),
  DELIVERY_COUNT: named("delivery.count"),
  MESSAGE: named("message"),
  /** Keeps a replay from reading the offset in a recreated topic. */
  TOPIC_ID: named("topic.id"),
  /** Distinguishes a missing copy from a record without a key and a value. */
  COPY_OMITTED: named("copy.omitted"),
  /** Only `takhin/queue` writes these two, because no acknowledgement can carry an error. */
  EXCEPTION: named("exception"),
  STACK_TRACE: named("stacktrace"),
} as const;
