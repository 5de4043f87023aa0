/**
 * Uses the schema registry through @kafkajs/confluent-schema-registry; the counterpart of
 * `registry_client.py`. Arguments: `URL TOPIC encode`, or `URL TOPIC decode TYPE=HEX...`, which
 * fails if a payload is not the expected order.
 *
 * It runs without the project's lock file, because every Takhin user would download the packages
 * listed there.
 */
import { Buffer } from "node:buffer";

const CLIENT = "npm:@kafkajs/confluent-schema-registry@3.9.0";
const { SchemaRegistry, SchemaType } = await import(CLIENT);

const ORDER = { id: 7 };
const SCHEMAS = {
  AVRO: '{"type":"record","name":"Order","namespace":"js","fields":[{"name":"id","type":"long"}]}',
  JSON: '{"type":"object","properties":{"id":{"type":"integer"}}}',
  PROTOBUF: 'syntax = "proto3"; package shop; message Order { int64 id = 1; }',
};

const [url, topic, action, ...payloads] = Deno.args;
const registry = new SchemaRegistry({ host: url });
if (action === "encode") {
  for (const [type, schema] of Object.entries(SCHEMAS)) {
    const subject = `${topic}-js-${type}-value`;
    const { id } = await registry.register({ type: SchemaType[type], schema }, { subject });
    console.log(`${type}=${(await registry.encode(id, ORDER)).toString("hex")}`);
  }
}
for (const payload of payloads) {
  const [type, hex] = payload.split("=");
  const { id } = await registry.decode(Buffer.from(hex, "hex"));
  if (String(id) !== String(ORDER.id)) throw new Error(`${type}: unexpected order ID ${id}`);
}
