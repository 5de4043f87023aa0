/** The input of the `iceberg` part: records with 12 fields. */
import { Buffer } from "node:buffer";
import { Producer } from "../../client/producer/producer.ts";
import { parseConfig } from "../../connect/config/config_def.ts";
import { compileAvro } from "../../connect/converters/avro/avro_encoder.ts";
import { AVRO_MAPPING_CONFIG } from "../../connect/converters/avro/avro_options.ts";
import { JsonEncoder } from "../../connect/converters/json/json_encoder.ts";
import { Decimal } from "../../connect/data/decimal.ts";
import { LogicalType, type Schema, type StructSchema } from "../../connect/data/schema.ts";
import { Struct } from "../../connect/data/value.ts";
import type { HttpNode } from "../http/http_node.ts";

export const TOPIC = "orders";
export const FIELD_TYPES = "2 longs, an int, a double, a boolean, a decimal, a timestamp, " +
  "3 strings, a struct of 2 fields and a list of 2 strings";

export const CONVERTERS = {
  avro: "io.confluent.connect.avro.AvroConverter",
  json: "org.apache.kafka.connect.json.JsonConverter",
};

export interface Orders {
  readonly rows: number;
  readonly format: keyof typeof CONVERTERS;
  /** The field `destination` names each of these tables in turn. */
  readonly tables: readonly string[];
}

function struct(name: string, schemas: Record<string, Schema>): StructSchema {
  const fields = Object.entries(schemas).map(([name, schema]) => ({ name, schema }));
  return { type: "struct", optional: false, name, fields };
}

const TEXT: Schema = { type: "string", optional: true };
const INT: Schema = { type: "int32", optional: true };
const LONG: Schema = { type: "int64", optional: true };
const ADDRESS = struct("Address", { city: TEXT, zip: INT });
const ORDER = struct("Order", {
  id: LONG,
  customer: LONG,
  quantity: INT,
  weight: { type: "float64", optional: true },
  paid: { type: "boolean", optional: true },
  price: {
    type: "bytes",
    optional: true,
    name: LogicalType.decimal,
    parameters: new Map([["scale", "2"]]),
  },
  created: { ...LONG, name: "io.debezium.time.MicroTimestamp" },
  destination: TEXT,
  reference: TEXT,
  note: TEXT,
  address: ADDRESS,
  tags: { type: "array", optional: true, items: TEXT },
});

function order(id: number, destination: string): Struct {
  const hash = Math.imul(id, 0x9e3779b1) >>> 0;
  return new Struct(ORDER, [
    BigInt(id),
    2n ** 60n + BigInt(hash),
    hash % 100,
    hash / 7,
    hash % 3 === 0,
    new Decimal(BigInt(hash % 1_000_000), 2),
    BigInt(1_700_000_000_000_000 + id * 1001),
    destination,
    crypto.randomUUID(),
    hash % 5 === 0 ? null : `Leave it at door ${hash % 10_000}`,
    new Struct(ADDRESS, [`City ${hash % 500}`, hash % 100_000]),
    [`tag-${hash % 7}`, `tag-${hash % 31}`],
  ]);
}

type Encoder = (order: Struct) => Uint8Array;

function jsonEncoder(): Encoder {
  const encoder = new JsonEncoder({
    hasEnvelope: true,
    decimalFormat: "BASE64",
    usesDefaults: true,
  });
  return (order) => encoder.encode(ORDER, order);
}

async function avroEncoder(node: HttpNode): Promise<Encoder> {
  const encoder = compileAvro(ORDER, parseConfig(AVRO_MAPPING_CONFIG, {}));
  const body = { schema: encoder.schemaText };
  const response = await node.request(`/registry/subjects/${TOPIC}-value/versions`, { body });
  const header = Buffer.alloc(5);
  header.writeUInt32BE(JSON.parse(response).id, 1);
  return (order) => Buffer.concat([header, encoder.encode(order)]);
}

/** Creates the topic and fills it. */
export async function writeOrders(node: HttpNode, { rows, format, tables }: Orders): Promise<void> {
  const encode = format === "avro" ? await avroEncoder(node) : jsonEncoder();
  await node.broker.createTopic(TOPIC);
  await node.broker.withClient(async (client) => {
    const producer = new Producer(client, { topic: TOPIC });
    await producer.start();
    for (let id = 0; id < rows; id++) {
      const value = encode(order(id, tables[id % tables.length]));
      await producer.send({ key: null, value, timestamp: Date.now() });
    }
    await producer.flush();
  });
}
