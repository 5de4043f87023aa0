/** What version 2 of the API takes and gives. */
import {
  ANY,
  described,
  FLAG,
  listOf,
  mapOf,
  object,
  orNull,
  TEXT,
  titled,
  WHOLE,
} from "../http/schemas.ts";

export const NOTHING = object({});
export const BROKERS = object({ brokers: listOf(WHOLE) });
export const NAMES = listOf(TEXT);
export const PARTITION = titled(
  "Partition",
  object({
    partition: WHOLE,
    leader: described(WHOLE, "-1 for none"),
    replicas: listOf(object({ broker: WHOLE, leader: FLAG, in_sync: FLAG })),
  }),
);
export const TOPIC = object({
  name: TEXT,
  configs: mapOf(orNull(TEXT)),
  partitions: listOf(PARTITION),
});
export const ENDS = object({ beginning_offset: WHOLE, end_offset: WHOLE });

export const RECORDS = titled(
  "Records",
  object({ records: listOf(object({}, { key: ANY, value: ANY, partition: WHOLE })) }, {
    key_schema: TEXT,
    key_schema_id: WHOLE,
    value_schema: TEXT,
    value_schema_id: WHOLE,
  }),
);
export const WRITTEN = titled(
  "Offsets",
  object({
    offsets: listOf(object({
      partition: orNull(WHOLE),
      offset: orNull(WHOLE),
      error_code: orNull(WHOLE),
      error: orNull(TEXT),
    })),
    key_schema_id: orNull(WHOLE),
    value_schema_id: orNull(WHOLE),
  }),
);

export const NEW_CONSUMER = titled(
  "NewConsumer",
  object({}, {
    id: described(TEXT, "The same as name, which it goes before"),
    name: TEXT,
    format: described(TEXT, "binary unless given; or json, avro, jsonschema, protobuf"),
    "auto.offset.reset": described(TEXT, "latest unless given; or earliest, none"),
    "auto.commit.enable": described(TEXT, "true unless given"),
    "fetch.min.bytes": described(WHOLE, "Answers with records leave once there is more than that"),
    responseMinBytes: described(WHOLE, "Another name for fetch.min.bytes"),
    "consumer.request.timeout.ms": described(WHOLE, "How long answers may wait for records"),
    requestWaitMs: described(WHOLE, "Another name for consumer.request.timeout.ms"),
  }),
);
export const CONSUMER = object({ instance_id: TEXT, base_uri: TEXT });
export const SUBSCRIPTION = object({ topics: NAMES });
export const NEW_SUBSCRIPTION = object({}, { topics: NAMES, topic_pattern: TEXT });

const PLACE = { topic: TEXT, partition: WHOLE };
export const PARTITIONS = object({ partitions: listOf(object(PLACE)) });
const OFFSET = object({ ...PLACE, offset: WHOLE }, { metadata: orNull(TEXT) });
export const COMMITTED = object({ offsets: listOf(OFFSET) });
export const COMMIT = object({
  offsets: described(
    listOf(OFFSET),
    "The last offsets that were read. Without a body, all that was read is committed",
  ),
});
export const POSITIONS = object({}, {
  offsets: listOf(OFFSET),
  timestamps: listOf(object({ ...PLACE, timestamp: TEXT }, { metadata: orNull(TEXT) })),
});
export const READ = listOf(titled(
  "ReadRecord",
  object({ topic: TEXT, key: ANY, value: ANY, partition: WHOLE, offset: WHOLE }),
));
export const LIMITS = {
  timeout: described(WHOLE, "How long to wait for records, in milliseconds"),
  max_bytes: described(WHOLE, "So many bytes of keys and values may come at most"),
};
