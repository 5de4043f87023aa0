/** Caches what is derived from stored schemas, for all operations on one registry state. */
import { LRUCache } from "lru-cache";
import type { ParsedSchema } from "../schemas/parsed_schema.ts";
import type { RegisteredSchema, RegistryState } from "./state.ts";
import { contextOf } from "./subjects.ts";

/** The capacities of the two segments, in characters of schema text including references. */
export interface CacheLimits {
  readonly usedCharactersMax: number;
  readonly scannedCharactersMax: number;
}

/** A parsed schema takes about 7 bytes of heap per character, before it is used for records. */
const LIMITS: CacheLimits = {
  usedCharactersMax: 16 * 1024 * 1024,
  scannedCharactersMax: 8 * 1024 * 1024,
};

/** Accounts for the fixed cost of a parsed schema, and so limits the number of entries. */
const ENTRY_CHARACTERS_MIN = 2048;

interface Scanned {
  readonly parsed: ParsedSchema;
  readonly subject: string;
}

/**
 * Schemas that were parsed for a scan of a subject's versions have a separate segment, so that a scan
 * never evicts the schemas that records use.
 */
export class SchemaCache {
  /** Hashes of `ParsedSchema.resolved()`. They are small, so each lives as long as its version. */
  private readonly hashes = new WeakMap<
    RegisteredSchema,
    { revision: number; hash: string | null }
  >();
  private readonly used: LRUCache<string, ParsedSchema>;
  private readonly scanned: LRUCache<string, Scanned>;

  constructor(private readonly state: RegistryState, limits: CacheLimits = LIMITS) {
    this.used = new LRUCache({ maxSize: limits.usedCharactersMax });
    this.scanned = new LRUCache({ maxSize: limits.scannedCharactersMax });
  }

  /** Changes if the schema's references may have been replaced. */
  private revisionOf({ references }: RegisteredSchema): number {
    return references.length === 0 ? 0 : this.state.discardedVersions;
  }

  private keyOf(schema: RegisteredSchema): string {
    return `${schema.type} ${schema.guid} ${this.revisionOf(schema)} ${contextOf(schema.subject)}`;
  }

  resolvedHash(schema: RegisteredSchema, compute: () => string | null): string | null {
    const revision = this.revisionOf(schema);
    let entry = this.hashes.get(schema);
    if (entry?.revision !== revision) {
      this.hashes.set(schema, entry = { revision, hash: compute() });
    }
    return entry.hash;
  }

  get(schema: RegisteredSchema): ParsedSchema | undefined {
    return this.used.get(this.keyOf(schema));
  }

  /** Caches even a schema that exceeds the capacity, or it would be parsed for every record. */
  set(schema: RegisteredSchema, parsed: ParsedSchema, characters: number): void {
    const size = Math.min(Math.max(characters, ENTRY_CHARACTERS_MIN), this.used.maxSize);
    this.used.set(this.keyOf(schema), parsed, { size });
  }

  getScanned(schema: RegisteredSchema): ParsedSchema | undefined {
    const key = this.keyOf(schema);
    return this.used.peek(key) ?? this.scanned.get(key)?.parsed;
  }

  /**
   * Evicts only other subjects. Otherwise the scan of a subject that does not fit would evict each
   * version just before the next scan needs it.
   */
  setScanned(schema: RegisteredSchema, parsed: ParsedSchema, characters: number): void {
    const { scanned } = this;
    const { subject } = schema;
    const size = Math.max(characters, ENTRY_CHARACTERS_MIN);
    if (size > scanned.maxSize) return;
    while (scanned.calculatedSize + size > scanned.maxSize) {
      const [oldest] = scanned.rvalues();
      if ((oldest as Scanned).subject === subject) return;
      scanned.pop();
    }
    scanned.set(this.keyOf(schema), { parsed, subject }, { size });
  }
}
