/**
 * Produces records with kafkajs, with codecs registered the way its users register them.
 *
 * `write HOST:PORT FILE TOPIC=CODEC...` writes the lines of a file to each topic. There is no
 * `read` command, because kafkajs consumes only in groups.
 */
import { Buffer } from "node:buffer";
import { CompressionCodecs, CompressionTypes, Kafka, logLevel, type Message } from "kafkajs";
import { asBuffer } from "../../../lib/bytes.ts";
import { lz4Compress } from "../../../lib/compression/lz4.ts";
import { snappyCompress } from "../../../lib/compression/snappy.ts";
import { zstdCompress } from "../../../lib/compression/zstd.ts";
import { type Bytes, linesOf, recordOf } from "../records/lines.ts";

/** Records per produce request. */
const CHUNK_RECORDS = 1000;

const ZSTD_LEVEL = 3;

const TYPES: Readonly<Record<string, CompressionTypes>> = {
  none: CompressionTypes.None,
  gzip: CompressionTypes.GZIP,
  snappy: CompressionTypes.Snappy,
  lz4: CompressionTypes.LZ4,
  zstd: CompressionTypes.ZSTD,
};

/** The argument that kafkajs passes to a codec. */
interface Encoder {
  readonly buffer: Buffer;
}

/** Creates a compress-only codec. */
const codecOf = (compress: (bytes: Uint8Array) => Uint8Array) => () => ({
  compress: (encoder: Encoder) => Promise.resolve(asBuffer(compress(encoder.buffer))),
  decompress: () =>
    Promise.reject(new Error("Decompression is not supported: this program only produces")),
});

CompressionCodecs[CompressionTypes.Snappy] = codecOf(snappyCompress);
CompressionCodecs[CompressionTypes.LZ4] = codecOf(lz4Compress);
CompressionCodecs[CompressionTypes.ZSTD] = codecOf((bytes) => zstdCompress(bytes, ZSTD_LEVEL));

const bufferOf = (bytes: Bytes) => bytes === null ? null : asBuffer(bytes);

function messageOf(line: string): Message {
  const { partition, timestamp, key, value, headers } = recordOf(line);
  const headersByName: Record<string, Buffer[]> = {};
  for (const [name, value] of headers) {
    (headersByName[new TextDecoder().decode(name)] ??= []).push(bufferOf(value)!);
  }
  return {
    partition,
    timestamp: String(timestamp),
    key: bufferOf(key),
    value: bufferOf(value),
    headers: headersByName,
  };
}

const [command, broker, path, ...targets] = Deno.args;
if (command !== "write") throw new Error(`unsupported command: ${command}`);
const lines = linesOf(await Deno.readTextFile(path));
const security = JSON.parse(Deno.env.get("COMPAT_CLIENT_SECURITY") ?? "{}");
if (security.sasl?.mechanism === "oauthbearer") {
  security.sasl.oauthBearerProvider = () => Promise.resolve({ value: security.sasl.password });
}
const kafka = new Kafka({
  clientId: "compat",
  brokers: [broker],
  logLevel: logLevel.ERROR,
  ...security,
});
const producer = kafka.producer();
await producer.connect();
for (const target of targets) {
  const [topic, codec] = target.split("=");
  for (let at = 0; at < lines.length; at += CHUNK_RECORDS) {
    const messages = lines.slice(at, at + CHUNK_RECORDS).map(messageOf);
    await producer.send({ topic, messages, acks: -1, compression: TYPES[codec] });
  }
}
await producer.disconnect();
