/**
 * Validates that records use schemas that are registered for their topic
 * (`confluent.value.schema.validation`).
 */
import type { RejectedRecord, SchemaRules, SchemaValidator } from "../host.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import {
  type CompressionId,
  DecompressError,
  decompressProduced,
  MAX_COMPRESSION_ID,
} from "../../protocol/records/compression/compression.ts";
import { MAX_DECOMPRESSED_BATCH_BYTES } from "../../protocol/records/read.ts";
import { InvalidRecordError, RecordCursor } from "../../protocol/records/record_cursor.ts";
import { RegistryError } from "./core/errors.ts";
import { type SchemaUse, type SchemaVerdict, validateSchemaUse } from "./core/schema_use.ts";
import type { Registry, RegistryView } from "./registry.ts";
import { type MarkedPayload, PREFIX_BYTES, readSchemaMark } from "./schemas/payload.ts";

/** The maximum number of cache entries. A topic has one for its keys and one for its values. */
const PARTS_MAX = 10_000;

/** The maximum number of rejected records that are reported for a batch. */
const REJECTIONS_MAX = 10_000;

/** The cache of valid schema IDs and GUIDs for a topic's keys or values. */
interface Part extends SchemaUse {
  readonly validIds: Set<number | string>;
  /** Protobuf schemas that are known to be valid only for records of their first message. */
  readonly validFirstMessageIds: Set<number | string>;
}

interface Rejection extends RejectedRecord {
  readonly isRetriable: boolean;
}

/** The message index byte that selects a Protobuf schema's first message. */
const FIRST_MESSAGE = 0;

const decoder = new TextDecoder();

export class RecordSchemas implements SchemaValidator {
  private readonly cursor = new RecordCursor();
  private readonly parts = new Map<string, Part>();
  /** The registry's revision when `parts` was last cleared. */
  private revision = -1;

  constructor(private readonly registry: Registry) {}

  accepts(batch: BatchView, topic: string, rules: SchemaRules): boolean {
    const [key, value] = this.partsOf(topic, rules);
    return this.walk(
      batch,
      (data) => this.isKnownValid(data, key) && this.isKnownValid(data, value),
    );
  }

  async rejections(
    batch: BatchView,
    topic: string,
    rules: SchemaRules,
  ): Promise<readonly RejectedRecord[]> {
    // A corrupt batch cannot be validated. The log rejects it, and the producer retries.
    if (!batch.isValid) return [];
    const validate = (view: RegistryView) => this.validate(view, batch, this.partsOf(topic, rules));
    try {
      const rejections = await this.registry.read(validate);
      return rejections.some(({ isRetriable }) => isRetriable)
        ? await this.registry.readLatest(validate)
        : rejections;
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
      // This error code guarantees that nothing was appended, so producers retry.
      throw new KafkaError("NOT_ENOUGH_REPLICAS", `Failed to read schemas: ${error.message}`);
    }
  }

  private partsOf(topic: string, { key, value }: SchemaRules): [Part | null, Part | null] {
    if (this.revision !== this.registry.revision || this.parts.size >= PARTS_MAX) {
      this.parts.clear();
      this.revision = this.registry.revision;
    }
    return [
      key && this.part({ topic, isKey: true, strategy: key }),
      value && this.part({ topic, isKey: false, strategy: value }),
    ];
  }

  private part(use: SchemaUse): Part {
    const name = `${use.isKey} ${use.strategy} ${use.topic}`;
    let part = this.parts.get(name);
    if (part === undefined) {
      this.parts.set(name, part = { ...use, validIds: new Set(), validFirstMessageIds: new Set() });
    }
    return part;
  }

  /**
   * Calls `visit` with the cursor on each record, and returns false as soon as `visit` does.
   * Returns true for a corrupt batch, which the log then rejects with a more specific error.
   */
  private walk(batch: BatchView, visit: (data: Uint8Array, index: number) => boolean): boolean {
    const { cursor } = this;
    const { compression, bytes, recordsStart, end, recordCount } = batch;
    if (compression > MAX_COMPRESSION_ID) return true;
    try {
      const stored = bytes.subarray(recordsStart, end);
      const codec = compression as CompressionId;
      const data = decompressProduced(codec, stored, MAX_DECOMPRESSED_BATCH_BYTES);
      cursor.reset(data, 0, data.length, recordCount);
      for (let index = 0; cursor.next(); index++) if (!visit(data, index)) return false;
    } catch (error) {
      if (!(error instanceof InvalidRecordError || error instanceof DecompressError)) throw error;
    }
    return true;
  }

  /** Whether the cache shows that the current record's key or value is valid. */
  private isKnownValid(data: Uint8Array, part: Part | null): boolean {
    if (part === null) return true;
    const { cursor } = this;
    const length = part.isKey ? cursor.keyLength : cursor.valueLength;
    if (length < 0) return true;
    if (cursor.headerCount > 0) { // A header may contain the schema ID.
      const marked = this.marked(part);
      return marked !== null && isCachedAsValid(part, valueOf(marked), marked.data[0]);
    }
    const at = part.isKey ? cursor.keyStart : cursor.valueStart;
    if (length < PREFIX_BYTES || data[at] !== 0) return false;
    const low = data[at + 2] << 16 | data[at + 3] << 8 | data[at + 4];
    const first = length > PREFIX_BYTES ? data[at + PREFIX_BYTES] : undefined;
    return isCachedAsValid(part, data[at + 1] * 0x1000000 + low, first);
  }

  private marked({ isKey }: Part): MarkedPayload | null {
    const { cursor } = this;
    const headers = cursor.headers().map(([name, value]) => [decoder.decode(name), value] as const);
    return readSchemaMark((isKey ? cursor.key : cursor.value)!, isKey, headers);
  }

  private validate(
    view: RegistryView,
    batch: BatchView,
    parts: readonly (Part | null)[],
  ): readonly Rejection[] {
    const rejections: Rejection[] = [];
    // Validation is expensive, and most rejected records have the same schema ID as the previous
    // one.
    const verdicts = new Map<string, SchemaVerdict>();
    this.walk(batch, (data, batchIndex) => {
      for (const part of parts) {
        if (part === null || this.isKnownValid(data, part)) continue;
        const marked = this.marked(part);
        const name = `${part.isKey} ${marked && valueOf(marked)}`;
        const verdict = verdicts.get(name) ?? validateSchemaUse(view, marked, part);
        if (verdict.isCacheable) verdicts.set(name, verdict);
        if (verdict.isValid) {
          if (verdict.isCacheable) part.validIds.add(valueOf(marked!));
          else if (marked!.data[0] === FIRST_MESSAGE) {
            part.validFirstMessageIds.add(valueOf(marked!));
          }
        } else {
          rejections.push({ batchIndex, ...verdict });
          break;
        }
      }
      return rejections.length < REJECTIONS_MAX;
    });
    return rejections;
  }
}

/** `first` is the first byte of the data. */
function isCachedAsValid(
  { validIds, validFirstMessageIds }: Part,
  mark: number | string,
  first?: number,
): boolean {
  return validIds.has(mark) || (first === FIRST_MESSAGE && validFirstMessageIds.has(mark));
}

function valueOf({ mark }: MarkedPayload): number | string {
  return "id" in mark ? mark.id : mark.guid;
}
