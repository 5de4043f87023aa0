/** The decoders for the schemas that records were written with. */
import type {
  RegisteredSchema,
  RegistryClient,
} from "../../../../client/schema_registry/registry_client.ts";
import type { SchemaId } from "../../../../client/schema_registry/wire_format.ts";
import type { Decode, Format } from "./formats.ts";

/** The maximum number of cached decoders of one codec. */
export const DECODERS_MAX = 1_000;

/** A schema that the codec cannot use makes its records undecodable. It does not stop the application. */
export function decoderFor<T>(format: Format<T>, writer: RegisteredSchema<SchemaId>): Decode<T> {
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
export class DecoderCache<T> {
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
