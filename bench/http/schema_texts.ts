/** Generates schemas of any size, and writes schema versions directly to the registry's topic. */
import { Producer } from "../../client/producer/producer.ts";
import { encodeChange } from "../../services/registry/core/records.ts";
import type { SchemaType } from "../../services/registry/schemas/parsed_schema.ts";
import { SCHEMAS_TOPIC } from "../../services/registry/store/schemas_topic.ts";
import type { Broker } from "../brokers/broker.ts";

/** Protobuf reserves the field numbers from 19,000 to 19,999. */
const protobufNumber = (index: number) => index + (index < 18_999 ? 1 : 1001);

/** Returns a string of fixed length that distinguishes a version. */
export const versionTag = (version: number): string => `v${String(version).padStart(7, "0")}`;

/** Schemas that differ only in `tag` are fully compatible with each other. */
export function schemaText(type: SchemaType, fieldCount: number, tag: string): string {
  const names = Array.from({ length: fieldCount }, (_, i) => `field_${String(i).padStart(6, "0")}`);
  switch (type) {
    case "AVRO": {
      const fields = [...names, tag].map((name) => ({ name, type: "string", default: "" }));
      return JSON.stringify({ type: "record", name: "Event", fields });
    }
    case "JSON": {
      const properties = Object.fromEntries(names.map((name) => [name, { type: "string" }]));
      return JSON.stringify({ type: "object", description: tag, properties });
    }
    case "PROTOBUF": {
      const fields = [...names, tag].map((name, i) => `  string ${name} = ${protobufNumber(i)};\n`);
      return `syntax = "proto3";\n\nmessage Event {\n${fields.join("")}}\n`;
    }
  }
}

/** Returns a schema of about `bytes` bytes. */
export function schemaOfSize(type: SchemaType, bytes: number, tag: string): string {
  const sampleFields = 10_000;
  const bytesPerField = schemaText(type, sampleFields, tag).length / sampleFields;
  return schemaText(type, Math.ceil(bytes / bytesPerField), tag);
}

export interface StoredVersion {
  readonly subject: string;
  readonly version: number;
  readonly type: SchemaType;
  readonly text: string;
}

/** Creates the topic and writes each version in a separate batch, as a registry does. IDs start at 1. */
export async function writeVersions(
  broker: Broker,
  versions: readonly StoredVersion[],
): Promise<void> {
  const encoder = new TextEncoder();
  await broker.createTopic(SCHEMAS_TOPIC, 1, { "cleanup.policy": "compact" });
  await broker.withClient(async (client) => {
    const producer = new Producer(client, { topic: SCHEMAS_TOPIC });
    await producer.start();
    for (const [i, stored] of versions.entries()) {
      const { subject, version } = stored;
      const rest = { id: i + 1, references: [], metadata: null, ruleSet: null, isDeleted: false };
      const change = { kind: "SCHEMA", subject, version, value: { ...stored, ...rest } } as const;
      const { key, value } = encodeChange(change);
      const timestamp = Date.now();
      await producer.send({ key: encoder.encode(key), value: encoder.encode(value!), timestamp });
      await producer.flush();
    }
  });
}
