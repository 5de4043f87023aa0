/** Buffers and uploads the records of one partition, so that each is in exactly one object. */
import type { SinkRecord } from "../../data/record.ts";
import { survivingEnd } from "../../data/restore.ts";
import type { SinkPosition, SinkTaskContext } from "../../plugins/plugin.ts";
import type { Existing } from "../../bucket/bucket.ts";
import type { Format } from "./formats.ts";
import type { ObjectBuffer } from "../../bucket/object_buffer.ts";
import type { ObjectKeys } from "./object_keys.ts";
import {
  metadataOf,
  type ObjectBucket,
  type ObjectUpload,
  requireSameTopic,
  storeObject,
} from "./object_upload.ts";
import { type Entry, OpenRange } from "./open_range.ts";
import type { Partitioner } from "./partitioner.ts";
import type { Rotation } from "./rotation.ts";
import type { S3Config } from "./s3_config.ts";
import { formatPlan, objectId, parsePlan, type UploadPlan } from "./upload_plan.ts";

const CONCURRENT_UPLOADS_MAX = 4;

/** What the partitions of a task share. */
export interface WriterContext {
  readonly config: S3Config;
  readonly format: Format;
  /** Encodes the records of a plan without `keepsNulls`. */
  readonly legacyFormat: Format;
  readonly partitioner: Partitioner;
  readonly keys: ObjectKeys;
  readonly rotation: Rotation;
  readonly bucket: ObjectBucket;
}

async function forEachObject(
  range: OpenRange,
  run: (object: ObjectBuffer) => Promise<void>,
): Promise<void> {
  const queue = range.objects.values();
  const runQueued = async () => {
    for (const object of queue) await run(object);
  };
  await Promise.all(Array.from({ length: CONCURRENT_UPLOADS_MAX }, runQueued));
}

export class PartitionWriter {
  private range: OpenRange | null = null;
  /** The plan of an upload that was interrupted. Until it is repeated, no other rotation applies. */
  private plan: UploadPlan | null;

  constructor(
    private readonly committed: SinkPosition,
    private readonly parts: WriterContext,
    private readonly context: SinkTaskContext,
  ) {
    const plan = parsePlan(committed.metadata);
    // If a restore has cut the range, its offsets now belong to other records.
    const isValid = plan !== null && plan.end > committed.offset &&
      survivingEnd(context.restore, committed, plan) === plan.end;
    this.plan = isValid ? plan : null;
  }

  get byteCount(): number {
    return this.range?.byteCount ?? 0;
  }

  get canUpload(): boolean {
    return this.range !== null && this.plan === null;
  }

  get isDue(): boolean {
    return this.canUpload && this.parts.rotation.isDue(this.range!);
  }

  /** Whether the last record completed the range. */
  get isComplete(): boolean {
    const { range, plan } = this;
    if (range === null) return false;
    return plan === null ? this.parts.rotation.isFull(range) : range.last.offset + 1 >= plan.end;
  }

  /** The position to commit, or null if all records are uploaded. */
  get position(): SinkPosition | null {
    if (this.plan !== null) return this.committed;
    return this.range === null ? null : this.positionAt(this.range.first.offset);
  }

  /** Whether the record is outside the planned range, whose last record will therefore never arrive. */
  endsPlan({ origin: { offset } }: SinkRecord): boolean {
    return this.plan !== null && (offset >= this.plan.end || offset < this.committed.offset);
  }

  /** Returns false, and adds nothing, if `upload` must be called first. Throws `DataError`. */
  add(record: SinkRecord, nowMs: number): boolean {
    const { config, format, legacyFormat, partitioner, keys, rotation } = this.parts;
    const { range, plan } = this;
    const wallclockMs = plan?.wallclockMs ?? range?.wallclockMs ?? nowMs;
    const usesDefaults = plan !== null && !plan.keepsNulls;
    const directory = partitioner.directoryOf(record, wallclockMs, usesDefaults);
    const entry: Entry = {
      ...(usesDefaults ? legacyFormat : format).encode(record),
      offset: record.origin.offset,
      timestamp: record.timestamp,
      directory: keys.directoryOf(record, directory),
      timeMs: config["rotate.interval.ms"] > 0 ? partitioner.timeOf(record, nowMs) : null,
    };
    if (range?.objectFor(entry) === undefined) keys.check(entry.directory, record.origin);
    if (range !== null && plan === null) {
      // A plan has only one wall clock time, so a range ends when the clock selects another directory.
      const isOutdated = partitioner.usesTime && config["timestamp.extractor"] === "Wallclock" &&
        partitioner.directoryOf(record, nowMs) !== directory;
      if (isOutdated || rotation.endsBefore(range, entry)) return false;
    }
    const { clock } = this.context;
    this.range ??= new OpenRange(entry, wallclockMs, clock.monotonic(), rotation.nextScheduledMs());
    this.range.append(entry, format.separator);
    return true;
  }

  async upload(): Promise<void> {
    const { range, plan, context } = this;
    if (range !== null) {
      const end = plan?.end ?? range.last.offset + 1;
      const id = plan === null ? crypto.randomUUID() : plan.id;
      const existing = plan === null ? await this.inspectKeys(range) : null;
      if (plan === null) {
        const { recordCount: records, wallclockMs, objects } = range;
        const restoreId = context.restore?.id;
        const planned = { end, records, wallclockMs, id, restoreId, keepsNulls: true };
        const metadata = formatPlan(planned, objects);
        // The commit fails if the partition has a new owner, which might end the range elsewhere.
        await context.commit({ ...this.positionAt(range.first.offset), metadata });
      }
      await forEachObject(range, (object) => this.uploadObject(object, id, existing?.get(object)));
      await context.commit(this.positionAt(end));
    }
    this.range = null;
    this.plan = null;
  }

  /** Fails for a recreated topic before any of its objects is written. */
  private async inspectKeys(range: OpenRange): Promise<Map<ObjectBuffer, Existing>> {
    const { config, keys, bucket } = this.parts;
    const found = new Map<ObjectBuffer, Existing>();
    if (!config["enable.conditional.writes"]) return found;
    await forEachObject(range, async (object) => {
      const key = keys.keyOf(object.directory, this.positionAt(object.firstOffset));
      const existing = await bucket.inspect(key);
      requireSameTopic(key, existing, this.context.topicId(this.committed));
      found.set(object, existing);
    });
    return found;
  }

  private async uploadObject(
    object: ObjectBuffer,
    uploadId: string | undefined,
    existing: Existing | undefined,
  ): Promise<void> {
    const { plan, context, parts: { config, format, keys, bucket } } = this;
    const isPartial = plan !== null && this.range!.recordCount < plan.records;
    const plannedOffset = isPartial ? plan.firstOffsets[objectId(object)] : undefined;
    const position = this.positionAt(plannedOffset ?? object.firstOffset);
    const upload: ObjectUpload = {
      keyOf: (variant) => keys.keyOf(object.directory, position, variant),
      topicId: context.topicId(this.committed),
      bytes: await format.finish(object, context.signal),
      fingerprint: object.fingerprint,
      uploadId,
      isPartial,
    };
    if (!config["enable.conditional.writes"]) {
      return await bucket.put(upload.keyOf(0), upload.bytes, metadataOf(upload));
    }
    const variant = await storeObject(bucket, upload, existing);
    if (variant === 0) return;
    const fields = { key: upload.keyOf(variant), existing: upload.keyOf(0) };
    context.logger.warn(
      "stored an object under another name, because its offset was used before",
      fields,
    );
  }

  private positionAt(offset: number): SinkPosition {
    return { topic: this.committed.topic, partition: this.committed.partition, offset };
  }
}
