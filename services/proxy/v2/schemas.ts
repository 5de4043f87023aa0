/** The responses of API v2. */
import { z } from "zod";
import { INTEGER } from "../http/response_types.ts";

export const EMPTY = z.object({});
export const BROKERS = z.object({ brokers: z.array(INTEGER) });
export const NAMES = z.array(z.string());
export const PARTITION = z.object({
  partition: INTEGER,
  leader: INTEGER.describe("Broker ID of the leader, or -1 if there is no leader"),
  replicas: z.array(z.object({ broker: INTEGER, leader: z.boolean(), in_sync: z.boolean() })),
}).meta({ id: "Partition" });
export const TOPIC = z.object({
  name: z.string(),
  configs: z.record(z.string(), z.string().nullable()),
  partitions: z.array(PARTITION),
});
export const PARTITION_OFFSETS = z.object({ beginning_offset: INTEGER, end_offset: INTEGER });

export const PRODUCE_RESPONSE = z.object({
  offsets: z.array(z.object({
    partition: INTEGER.nullable(),
    offset: INTEGER.nullable(),
    error_code: INTEGER.nullable(),
    error: z.string().nullable(),
  })),
  key_schema_id: INTEGER.nullable(),
  value_schema_id: INTEGER.nullable(),
}).meta({ id: "Offsets" });

export const CONSUMER = z.object({ instance_id: z.string(), base_uri: z.string() });
export const SUBSCRIPTION = z.object({ topics: NAMES });

const TOPIC_PARTITION = z.object({ topic: z.string(), partition: INTEGER });
export const ASSIGNMENT = z.object({ partitions: z.array(TOPIC_PARTITION) });
export const COMMITTED = z.object({
  offsets: z.array(TOPIC_PARTITION.extend({ offset: INTEGER, metadata: z.string().nullish() })),
});
export const CONSUMER_RECORDS = z.array(
  z.object({
    topic: z.string(),
    key: z.unknown(),
    value: z.unknown(),
    partition: INTEGER,
    offset: INTEGER,
  }).meta({ id: "ReadRecord" }),
);
