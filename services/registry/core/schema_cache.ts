/** Caches what is derived from stored schemas, for all operations on one registry state. */
import { LRUCache } from "lru-cache";
import type { ParsedSchema } from "../schemas/parsed_schema.ts";
import type { RegisteredSchema } from "./state.ts";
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

/** The ID distinguishes a schema that was registered again after its references were replaced. */
function keyOf({ type, guid, id, subject }: RegisteredSchema): string {
  return `${type} ${guid} ${id} ${contextOf(subject)}`;
}

/**
 * Schemas that were parsed for a scan of a subject's versions have a separate segment, so that a scan
 * never evicts the schemas that records use.
 */
export class SchemaCache {
  /** Hashes of `ParsedSchema.resolved()`. They are small, so each lives as long as its version. */
  readonly resolvedHashes = new WeakMap<RegisteredSchema | ParsedSchema, string | null>();
  private readonly used: LRUCache<string, ParsedSchema>;
  private readonly scanned: LRUCache<string, Scanned>;

  constructor(limits: CacheLimits = LIMITS) {
    this.used = new LRUCache({ maxSize: limits.usedCharactersMax });
    this.scanned = new LRUCache({ maxSize: limits.scannedCharactersMax });
  }

  get(schema: RegisteredSchema): ParsedSchema | undefined {
    return this.used.get(keyOf(schema));
  }

  /** Caches even a schema that exceeds the capacity, or it would be parsed for every record. */
  set(schema: RegisteredSchema, parsed: ParsedSchema, characters: number): void {
    const size = Math.min(Math.max(characters, ENTRY_CHARACTERS_MIN), this.used.maxSize);
    this.used.set(keyOf(schema), parsed, { size });
  }

  getScanned(schema: RegisteredSchema): ParsedSchema | undefined {
    const key = keyOf(schema);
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
    scanned.set(keyOf(schema), { parsed, subject }, { size });
  }
}
