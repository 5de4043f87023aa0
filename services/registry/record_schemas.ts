/**
 * Looks whether records were written with schemas that are registered for their topic
 * (`confluent.value.schema.validation`).
 */
import type { RefusedRecord, SchemaRules, SchemaValidator } from "../host.ts";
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
import { judgeSchema, type SchemaUse, type SchemaVerdict } from "./core/schema_use.ts";
import type { Registry, RegistryView } from "./registry.ts";
import { type MarkedPayload, markOf, PREFIX_BYTES } from "./schemas/payload.ts";

/** Of how many topics' keys and values it is kept which ids are good. */
const PARTS_MAX = 10_000;

/** How many records of a batch are named as refused. */
const REFUSED_MAX = 10_000;

/** A topic's keys or values, with the ids and GUIDs that are known to be good for them. */
interface Part extends SchemaUse {
  readonly good: Set<number | string>;
  /** Schemas of Protobuf of which it is only known for data that begins with the first message. */
  readonly goodFirst: Set<number | string>;
}

interface Refused extends RefusedRecord {
  readonly mayPass: boolean;
}

/** With this byte begins what Protobuf writes of a schema's first message: others have their place there. */
const FIRST_MESSAGE = 0;

const decoder = new TextDecoder();

export class RecordSchemas implements SchemaValidator {
  private readonly cursor = new RecordCursor();
  private readonly parts = new Map<string, Part>();
  /** The registry's when `parts` was begun. */
  private edition = -1;

  constructor(private readonly registry: Registry) {}

  accepts(batch: BatchView, topic: string, rules: SchemaRules): boolean {
    const [key, value] = this.partsOf(topic, rules);
    return this.walk(batch, (data) => this.isKnown(data, key) && this.isKnown(data, value));
  }

  async refusals(
    batch: BatchView,
    topic: string,
    rules: SchemaRules,
  ): Promise<readonly RefusedRecord[]> {
    // Bytes that were altered on the way say nothing; their sender is told so, and sends them again.
    if (!batch.isValid) return [];
    const judge = (view: RegistryView) => this.judge(view, batch, this.partsOf(topic, rules));
    try {
      const refused = await this.registry.read(judge);
      return refused.some(({ mayPass }) => mayPass) ? await this.registry.readAll(judge) : refused;
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
      // By this code clients know that nothing was appended, and try again.
      throw new KafkaError("NOT_ENOUGH_REPLICAS", `Schemas cannot be read: ${error.message}`);
    }
  }

  private partsOf(topic: string, { key, value }: SchemaRules): [Part | null, Part | null] {
    if (this.edition !== this.registry.edition || this.parts.size >= PARTS_MAX) {
      this.parts.clear();
      this.edition = this.registry.edition;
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
      this.parts.set(name, part = { ...use, good: new Set(), goodFirst: new Set() });
    }
    return part;
  }

  /**
   * Calls `look` with the cursor at each record until it returns false. Returns whether it never did: so for a
   * damaged batch, too, which the log refuses with the reason.
   */
  private walk(batch: BatchView, look: (data: Uint8Array, index: number) => boolean): boolean {
    const { cursor } = this;
    const { compression, bytes, recordsStart, end, recordCount } = batch;
    if (compression > MAX_COMPRESSION_ID) return true;
    try {
      const stored = bytes.subarray(recordsStart, end);
      const codec = compression as CompressionId;
      const data = decompressProduced(codec, stored, MAX_DECOMPRESSED_BATCH_BYTES);
      cursor.reset(data, 0, data.length, recordCount);
      for (let index = 0; cursor.next(); index++) if (!look(data, index)) return false;
    } catch (error) {
      if (!(error instanceof InvalidRecordError || error instanceof DecompressError)) throw error;
    }
    return true;
  }

  /** Whether the present record's key or value is known to be good. */
  private isKnown(data: Uint8Array, part: Part | null): boolean {
    if (part === null) return true;
    const { cursor } = this;
    const length = part.isKey ? cursor.keyLength : cursor.valueLength;
    if (length < 0) return true;
    if (cursor.headerCount > 0) { // One of them may name the schema.
      const marked = this.marked(part);
      return marked !== null && isGood(part, valueOf(marked), marked.data[0]);
    }
    const at = part.isKey ? cursor.keyStart : cursor.valueStart;
    if (length < PREFIX_BYTES || data[at] !== 0) return false;
    const low = data[at + 2] << 16 | data[at + 3] << 8 | data[at + 4];
    const first = length > PREFIX_BYTES ? data[at + PREFIX_BYTES] : undefined;
    return isGood(part, data[at + 1] * 0x1000000 + low, first);
  }

  private marked({ isKey }: Part): MarkedPayload | null {
    const { cursor } = this;
    const headers = cursor.headers().map(([name, value]) => [decoder.decode(name), value] as const);
    return markOf((isKey ? cursor.key : cursor.value)!, isKey, headers);
  }

  private judge(
    view: RegistryView,
    batch: BatchView,
    parts: readonly (Part | null)[],
  ): readonly Refused[] {
    const refused: Refused[] = [];
    // Most records that are refused have the same mark as the one before, and to judge it takes long.
    const verdicts = new Map<string, SchemaVerdict>();
    this.walk(batch, (data, batchIndex) => {
      for (const part of parts) {
        if (part === null || this.isKnown(data, part)) continue;
        const marked = this.marked(part);
        const name = `${part.isKey} ${marked && valueOf(marked)}`;
        const verdict = verdicts.get(name) ?? judgeSchema(view, marked, part);
        if (verdict.isAlways) verdicts.set(name, verdict);
        if (verdict.isGood) {
          if (verdict.isAlways) part.good.add(valueOf(marked!));
          else if (marked!.data[0] === FIRST_MESSAGE) part.goodFirst.add(valueOf(marked!));
        } else {
          refused.push({ batchIndex, ...verdict });
          break;
        }
      }
      return refused.length < REFUSED_MAX;
    });
    return refused;
  }
}

/** `first` is the first byte of the data. */
function isGood({ good, goodFirst }: Part, mark: number | string, first?: number): boolean {
  return good.has(mark) || (first === FIRST_MESSAGE && goodFirst.has(mark));
}

function valueOf({ mark }: MarkedPayload): number | string {
  return "id" in mark ? mark.id : mark.guid;
}
