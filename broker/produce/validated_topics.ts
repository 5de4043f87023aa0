/**
 * Broker-side schema ID validation, as in Confluent Server: a topic accepts only records with
 * registered schema IDs.
 */
import type { ImageChanges } from "../../cluster/image/apply.ts";
import {
  configResourceOf,
  ConfigResourceType,
  configsOf,
  type ConfigsOfResource,
  type MetadataImage,
} from "../../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { TopicConfig } from "../../config/topic/topic_config.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { RecordValidationError } from "../../storage/log/record_validator.ts";
import type {
  RejectedRecord,
  ScanBatch,
  SchemaRules,
  SchemaValidator,
  SubjectNameStrategy,
} from "../../protocol/records/schema_validator.ts";
import type { PartitionRecords, Verification } from "./partition_records.ts";
import { type BatchPool, decompressIfSmall, INLINE_READ_BYTES_MAX } from "./pool/batch_pool.ts";

/** How long records wait for schema lookups. */
const LOOKUP_MS_MAX = 10_000;

export interface ValidatedTopicsOptions {
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly batchPool: BatchPool;
  /** Called on first use. Returns null if the node has no schema registry. */
  readonly open: () => Promise<SchemaValidator> | null;
}

export class ValidatedTopics {
  private readonly rules = new Map<string, SchemaRules>();
  private opening: Promise<SchemaValidator> | null = null;
  private validator: SchemaValidator | null = null;

  constructor(private readonly options: ValidatedTopicsOptions) {}

  /** Must be called for every metadata image. */
  onImage(image: MetadataImage, { configs }: Pick<ImageChanges, "configs">): void {
    for (const key of configs) {
      const { type, name } = configResourceOf(key);
      if (type !== ConfigResourceType.TOPIC) continue;
      const rules = readSchemaRules(configsOf(image, type, name), this.options.config);
      if (rules === null) this.rules.delete(name);
      else this.rules.set(name, rules);
    }
  }

  /**
   * Whether the records need `verify`, because their schemas are not known to be valid, or because
   * they are too large to check in one step.
   */
  needsLookup(requested: readonly PartitionRecords[]): boolean {
    if (this.rules.size === 0) return false;
    let bytesLeft = INLINE_READ_BYTES_MAX;
    for (const each of requested) {
      const rules = this.rulesFor(each);
      if (rules === null) continue;
      if (this.validator === null) return true;
      const batch = decompressIfSmall(new BatchView(each.records), bytesLeft);
      if (batch === null || !this.validator.accepts(batch, each.topic!, rules)) return true;
      bytesLeft -= batch.size;
    }
    return false;
  }

  private rulesFor({ topic, rejection }: PartitionRecords): SchemaRules | null {
    return rejection === ErrorCode.NONE ? this.rules.get(topic!) ?? null : null;
  }

  /** Returns the errors for the partitions whose records fail validation. */
  async verify(
    requested: readonly PartitionRecords[],
  ): Promise<Map<PartitionRecords, Verification>> {
    const rejected = new Map<PartitionRecords, Verification>();
    if (this.rules.size === 0) return rejected;
    // Validate concurrently, so that the timeout applies once per request rather than per
    // partition.
    await Promise.all(requested.map(async (each) => {
      const rules = this.rulesFor(each);
      const rejection = rules && await this.validate(each, rules);
      if (rejection !== null) rejected.set(each, rejection);
    }));
    return rejected;
  }

  private async validate(
    { topic, records }: PartitionRecords,
    rules: SchemaRules,
  ): Promise<Verification | null> {
    this.opening ??= this.options.open();
    if (this.opening === null) {
      const message =
        `Topic ${topic} requires schema validation, but this node has no schema registry; ` +
        "disable confluent.*.schema.validation for the topic";
      return { rejection: ErrorCode.INVALID_RECORD, message };
    }
    // A lookup that times out outlives the buffer of its request.
    const batch = new BatchView(records.slice());
    // A corrupt batch cannot be validated. The log rejects it, and the producer retries.
    if (!batch.isValid) return null;
    const { clock, scheduler, batchPool } = this.options;
    const timeout = Promise.withResolvers<null>();
    const timer = clock.schedule(LOOKUP_MS_MAX, () => timeout.resolve(null));
    const done = new AbortController();
    // Each pass decompresses again, so that waiting for the registry does not delay other reads.
    const scan: ScanBatch = (pass) =>
      batchPool.withDecompressed(batch, (read) => scheduler.runLater(pass(read)), done.signal);
    const lookUp = async () => {
      this.validator = await this.opening!;
      return await this.validator.rejections(scan, topic!, rules);
    };
    try {
      return toVerification(await Promise.race([lookUp(), timeout.promise]));
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      // As in the log, a batch with a valid CRC that cannot be decompressed must not be retried.
      const isCorrupt = error.errorName === "CORRUPT_MESSAGE";
      if (isCorrupt) return { error: new KafkaError("UNKNOWN_SERVER_ERROR", error.detail!) };
      return { rejection: codeOf(error), message: error.message };
    } finally {
      done.abort();
      timer.cancel();
    }
  }
}

/** Null means that the lookup timed out. Nothing was appended, so the error is retriable. */
function toVerification(rejected: readonly RejectedRecord[] | null): Verification | null {
  if (rejected === null) {
    const message = `Schema lookup timed out after ${LOOKUP_MS_MAX} ms`;
    return { rejection: ErrorCode.NOT_ENOUGH_REPLICAS, message };
  }
  if (rejected.length === 0) return null;
  const message = `${rejected.length} records in the batch failed schema validation: ${
    rejected[0].message
  }`;
  return { error: new RecordValidationError("INVALID_RECORD", message, rejected) };
}

function readSchemaRules(overrides: ConfigsOfResource, broker: BrokerConfig): SchemaRules | null {
  const config = new TopicConfig(overrides, broker);
  const of = (part: "key" | "value") => {
    if (!overrides.has(`confluent.${part}.schema.validation`)) return null;
    if (!config.boolean(`confluent.${part}.schema.validation`)) return null;
    const className = config.text(`confluent.${part}.subject.name.strategy`)!;
    return className.slice(className.lastIndexOf(".") + 1) as SubjectNameStrategy;
  };
  const rules = { key: of("key"), value: of("value") };
  return rules.key === null && rules.value === null ? null : rules;
}
