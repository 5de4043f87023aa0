/** A codec in Confluent's wire format. It always writes the schema ID as a prefix. */
import type {
  RegisteredSchema,
  RegistryClient,
} from "../../../client/schema_registry/registry_client.ts";
import {
  schemaDataOf,
  type SchemaId,
  schemaIdOf,
  schemaIdPrefix,
} from "../../../client/schema_registry/wire_format.ts";
import { concatenate } from "../../../lib/bytes.ts";
import { keepingAlive } from "../../runtime/clock.ts";
import type { Codec, CodecTarget } from "../../codecs.d.ts";
import { schemaIdHeaders } from "./schema_id_headers.ts";
import type { Decode, Format } from "./formats.ts";

/** No registry assigns this ID. The test driver uses it, because it does not bind codecs. */
const UNBOUND_ID = 0;

export interface Registry {
  readonly client: RegistryClient;
  readonly autoRegister: boolean;
  subjectOf(topic: string, part: "key" | "value"): string;
}

/** The maximum number of cached decoders of one codec. */
export const DECODERS_MAX = 1_000;

/** A schema that the codec cannot use makes its records undecodable. It does not stop the application. */
function decoderFor<T>(format: Format<T>, writer: RegisteredSchema<SchemaId>): Decode<T> {
  try {
    if (writer.type === format.type) return format.resolve?.(writer) ?? format.decode;
    throw new TypeError(
      `Schema ${writer.id} has the type ${writer.type}, but the codec reads ${format.type}`,
    );
  } catch (error) {
    return () => {
      throw error;
    };
  }
}

/** Loads decoders by schema ID, and evicts the least recently used ones. */
class DecoderCache<T> {
  private readonly decoders = new Map<SchemaId, Decode<T>>();
  private readonly requests = new Map<SchemaId, Promise<void>>();
  private lastId: SchemaId | undefined;

  constructor(private readonly client: RegistryClient, private readonly format: Format<T>) {}

  /** Returns undefined if `get` can be called immediately. It rejects if the registry fails. */
  load(id: SchemaId): Promise<void> | undefined {
    const decoder = this.decoders.get(id);
    if (decoder !== undefined) {
      if (id !== this.lastId) this.add(id, decoder);
      return undefined;
    }
    let request = this.requests.get(id);
    if (request === undefined) {
      request = this.client.byId(id)
        .then((writer) => {
          // An unknown ID is not cached, because the registry may assign it later.
          if (writer !== null) this.add(id, decoderFor(this.format, writer));
        })
        .finally(() => this.requests.delete(id));
      this.requests.set(id, request);
    }
    return request;
  }

  get(id: SchemaId): Decode<T> {
    const decoder = this.decoders.get(id);
    if (decoder !== undefined) return decoder;
    throw new Error(`The schema registry has no schema with the ID ${id}`);
  }

  private add(id: SchemaId, decoder: Decode<T>): void {
    this.decoders.delete(id);
    this.decoders.set(id, decoder);
    this.lastId = id;
    if (this.decoders.size > DECODERS_MAX) this.decoders.delete(this.decoders.keys().next().value!);
  }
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
