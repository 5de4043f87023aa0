/** A codec in Confluent's wire format. It always writes the schema ID as a prefix. */
import type { RegistryClient } from "../../../../client/schema_registry/registry_client.ts";
import {
  schemaDataOf,
  type SchemaId,
  schemaIdOf,
  schemaIdPrefix,
} from "../../../../client/schema_registry/wire_format.ts";
import { concatenate } from "../../../../lib/bytes.ts";
import { keepingAlive } from "../../../runtime/clock.ts";
import type { Codec, CodecTarget } from "../../api.d.ts";
import { schemaIdHeaders } from "../../model/schema_ids.ts";
import { DecoderCache, decoderFor, DECODERS_MAX } from "./decoders.ts";
import type { Decode, Format } from "./formats.ts";

/** No registry assigns this ID. The test driver uses it, because it does not bind codecs. */
const UNBOUND_ID = 0;

export interface Registry {
  readonly client: RegistryClient;
  readonly autoRegister: boolean;
  subjectOf(topic: string, part: "key" | "value"): string;
}

function encoderOf<T>(format: Format<T>, id: number): Codec<T>["encode"] {
  const prefix = schemaIdPrefix(id);
  return (value) => concatenate([prefix, format.encode(value)]);
}

function decodeWith<T>(decoderOf: (id: SchemaId) => Decode<T>): Codec<T>["decode"] {
  return (bytes) => {
    const header = schemaIdHeaders.get(bytes);
    const id = schemaIdOf(bytes, header);
    if (id !== null) return decoderOf(id)(schemaDataOf(bytes, header));
    throw new TypeError(
      "The bytes are not in the schema registry's wire format, which starts with 0 and a schema ID",
    );
  };
}

/** Looks the schema up first, because that needs no permission to write. */
async function ownId<T>(
  registry: Registry,
  format: Format<T>,
  target: CodecTarget,
): Promise<number> {
  const { client } = registry;
  const subject = registry.subjectOf(target.topic, target.part);
  const schema = format.schema();
  const id = await client.find(subject, schema, false, format.type);
  if (id !== null) return id;
  if (target.use === "store" && target.part === "key") {
    // Another instance may have registered this schema since the first lookup.
    const hasVersions = (await client.versions(subject, false)).length > 0;
    if (hasVersions && await client.find(subject, schema, false, format.type) === null) {
      throw new Error(
        `The key schema differs from that of subject "${subject}". A key contains its schema ID, so ` +
          "no stored key would be found. Keep the schema, or reset the application and delete the subject.",
      );
    }
  }
  if (registry.autoRegister) return await client.register(subject, schema, false, format.type);
  throw new Error(
    `Subject "${subject}" does not have the codec's schema: register it, or set autoRegister to true`,
  );
}

/** A store decodes synchronously, so it loads every schema that an earlier run may have written. */
async function storeDecoders<T>(
  { client }: Registry,
  format: Format<T>,
  subject: string,
  id: number,
): Promise<(id: SchemaId) => Decode<T>> {
  if (format.resolve === undefined) return () => format.decode;
  const decoders = new Map<SchemaId, Decode<T>>();
  for (const version of (await client.versions(subject, true)).slice(-DECODERS_MAX)) {
    const writer = await client.byVersion(subject, version);
    decoders.set(writer.id, decoderFor(format, writer));
  }
  decoders.set(id, format.decode);
  return (writerId) => {
    const decoder = decoders.get(writerId);
    if (decoder !== undefined) return decoder;
    throw new Error(
      `A stored value has the schema ID ${writerId}, which subject "${subject}" did not have at ` +
        "startup. If another instance has registered it since, restart this one.",
    );
  };
}

export function registryCodec<T>(registry: Registry, format: Format<T>): Codec<T> {
  const cache = new DecoderCache(registry.client, format);
  const reading = {
    format: format.name,
    decode: decodeWith((id) => cache.get(id)),
    load(bytes: Uint8Array) {
      const id = schemaIdOf(bytes, schemaIdHeaders.get(bytes));
      return id === null || id === UNBOUND_ID ? undefined : cache.load(id);
    },
  };

  async function bind(target: CodecTarget): Promise<Codec<T>> {
    if (target.use === "source") {
      await registry.client.probe();
      const encode = () => {
        throw new Error(`The codec is bound for reading "${target.topic}", so it has no schema ID`);
      };
      return { ...reading, encode };
    }
    const id = await ownId(registry, format, target);
    const encode = encoderOf(format, id);
    if (target.use === "sink") return { ...reading, encode };
    const subject = registry.subjectOf(target.topic, target.part);
    const decode = decodeWith(await storeDecoders(registry, format, subject, id));
    return { format: format.name, encode, decode };
  }

  return {
    format: format.name,
    encode: encoderOf(format, UNBOUND_ID),
    decode: decodeWith((id) => {
      if (id === UNBOUND_ID) return format.decode;
      throw new Error(`Without a registry, the schema ID must be ${UNBOUND_ID}, but it is ${id}`);
    }),
    bind: (target) => keepingAlive(bind(target)),
  };
}
