/** Buffers and uploads the records of one partition, so that each is in exactly one object. */
import type { SinkRecord } from "../../data/record.ts";
import type { SinkPosition, SinkTaskContext } from "../../plugins/plugin.ts";
import type { Bucket } from "./bucket.ts";
import type { Format } from "./formats.ts";
import type { ObjectBuffer } from "./object_buffer.ts";
import type { ObjectKeys } from "./object_keys.ts";
import { type Entry, OpenRange } from "./open_range.ts";
import type { Partitioner } from "./partitioner.ts";
import type { Rotation } from "./rotation.ts";
import type { S3Config } from "./s3_config.ts";
import { formatPlan, objectId, parsePlan, type UploadPlan } from "./upload_plan.ts";

const CONCURRENT_UPLOADS_MAX = 4;

/** What the partitions of a task share. */
export interface SinkParts {
  readonly config: S3Config;
  readonly format: Format;
  readonly partitioner: Partitioner;
  readonly keys: ObjectKeys;
  readonly rotation: Rotation;
  readonly bucket: Pick<Bucket, "checkOverwrite" | "put" | "close">;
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
    private readonly parts: SinkParts,
    private readonly context: SinkTaskContext,
  ) {
    const plan = parsePlan(committed.metadata);
    this.plan = plan !== null && plan.end > committed.offset ? plan : null;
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
    const { config, format, partitioner, keys, rotation } = this.parts;
    const { range, plan } = this;
    const wallclockMs = plan?.wallclockMs ?? range?.wallclockMs ?? nowMs;
    const directory = partitioner.directoryOf(record, wallclockMs);
    const entry: Entry = {
      ...format.encode(record),
      offset: record.origin.offset,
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
      if (plan === null) {
        await this.checkOverwrites(range);
        const { recordCount: records, wallclockMs, objects } = range;
        const metadata = formatPlan({ end, records, wallclockMs }, objects);
        // The commit fails if the partition has a new owner, which might end the range elsewhere.
        await context.commit({ ...this.positionAt(range.first.offset), metadata });
      }
      await this.uploadObjects(range, plan?.records === range.recordCount ? null : plan);
      await context.commit(this.positionAt(end));
    }
    this.range = null;
    this.plan = null;
  }

  /** A recreated topic has the same offsets, so its objects would replace those of its predecessor. */
  private async checkOverwrites(range: OpenRange): Promise<void> {
    const { config, keys, bucket } = this.parts;
    if (!config["enable.conditional.writes"]) return;
    const topicId = this.context.topicId(this.committed);
    await forEachObject(
      range,
      ({ directory, firstOffset }) =>
        bucket.checkOverwrite(keys.keyOf(directory, this.positionAt(firstOffset)), topicId),
    );
  }

  /** `original` is set if compaction or retention has removed records since the first attempt. */
  private async uploadObjects(range: OpenRange, original: UploadPlan | null): Promise<void> {
    const { config, format, keys, bucket } = this.parts;
    const keepsExisting = original !== null && config["enable.conditional.writes"];
    const topicId = this.context.topicId(this.committed);
    await forEachObject(range, async (object) => {
      const offset = original?.firstOffsets[objectId(object)] ?? object.firstOffset;
      const key = keys.keyOf(object.directory, this.positionAt(offset));
      await bucket.put(key, await format.finish(object), topicId, keepsExisting);
    });
  }

  private positionAt(offset: number): SinkPosition {
    return { topic: this.committed.topic, partition: this.committed.partition, offset };
  }
}
