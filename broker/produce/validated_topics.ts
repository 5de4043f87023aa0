/** Topics that take records only with the ids of registered schemas, as Confluent Server has them. */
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
import { atMost, type Clock } from "../../lib/async/clock.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { RecordValidationError } from "../../storage/log/record_validator.ts";
import type {
  RefusedRecord,
  SchemaRules,
  SchemaValidator,
  SubjectNameStrategy,
} from "../../protocol/records/schema_validator.ts";
import type { PartitionRecords, Verification } from "./partition_records.ts";

/** How long records wait until it is known which schemas there are, in milliseconds. */
const SCHEMAS_MS_MAX = 10_000;

export interface ValidatedTopicsOptions {
  readonly config: BrokerConfig;
  readonly clock: Clock;
  /** Called once it is needed; null where the node knows nothing of schemas. */
  readonly open: () => Promise<SchemaValidator> | null;
}

export class ValidatedTopics {
  private readonly rules = new Map<string, SchemaRules>();
  private opening: Promise<SchemaValidator> | null = null;
  private validator: SchemaValidator | null = null;

  constructor(private readonly options: ValidatedTopicsOptions) {}

  /** Of the metadata, with every image. */
  follow(image: MetadataImage, { configs }: Pick<ImageChanges, "configs">): void {
    for (const key of configs) {
      const { type, name } = configResourceOf(key);
      if (type !== ConfigResourceType.TOPIC) continue;
      const rules = rulesOf(configsOf(image, type, name), this.options.config);
      if (rules === null) this.rules.delete(name);
      else this.rules.set(name, rules);
    }
  }

  /** Whether there are records of which it is not known at once that their topics take them. */
  haveToAsk(wanted: readonly PartitionRecords[]): boolean {
    return this.rules.size > 0 && wanted.some((each) => this.rulesFor(each) !== null);
  }

  /** Null where nothing has to be asked about these records. */
  private rulesFor({ topic, records, refusal }: PartitionRecords): SchemaRules | null {
    const rules = refusal === ErrorCode.NONE ? this.rules.get(topic!) : undefined;
    if (rules === undefined) return null;
    return this.validator?.accepts(new BatchView(records), topic!, rules) ? null : rules;
  }

  /** What speaks against records that their topics do not take. */
  async verify(wanted: readonly PartitionRecords[]): Promise<Map<PartitionRecords, Verification>> {
    const refused = new Map<PartitionRecords, Verification>();
    if (this.rules.size === 0) return refused;
    // All together: the request waits once for what cannot be looked up, and not for each partition.
    await Promise.all(wanted.map(async (each) => {
      const rules = this.rulesFor(each);
      const refusal = rules && await this.refusalOf(each, rules);
      if (refusal !== null) refused.set(each, refusal);
    }));
    return refused;
  }

  private async refusalOf(
    { topic, records }: PartitionRecords,
    rules: SchemaRules,
  ): Promise<Verification | null> {
    this.opening ??= this.options.open();
    if (this.opening === null) {
      const message = `${topic} takes records with registered schemas only, and this node has no ` +
        "schema registry: switch confluent.*.schema.validation of the topic off";
      return { refusal: ErrorCode.INVALID_RECORD, message };
    }
    const ask = async () => {
      this.validator = await this.opening!;
      return await this.validator.refusals(new BatchView(records), topic!, rules);
    };
    try {
      return verdictOn(await atMost(this.options.clock, SCHEMAS_MS_MAX, ask()));
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      return { refusal: codeOf(error), message: error.message };
    }
  }
}

/** Null stands for what could not be found out in time: as nothing was appended, clients try again. */
function verdictOn(refused: readonly RefusedRecord[] | null): Verification | null {
  if (refused === null) {
    const message = `Schemas could not be looked up within ${SCHEMAS_MS_MAX} ms`;
    return { refusal: ErrorCode.NOT_ENOUGH_REPLICAS, message };
  }
  if (refused.length === 0) return null;
  const message = `${refused.length} records of the batch are refused: ${refused[0].message}`;
  return { error: new RecordValidationError("INVALID_RECORD", message, refused) };
}

function rulesOf(own: ConfigsOfResource, broker: BrokerConfig): SchemaRules | null {
  const config = new TopicConfig(own, broker);
  const of = (part: "key" | "value") => {
    if (!own.has(`confluent.${part}.schema.validation`)) return null;
    if (!config.boolean(`confluent.${part}.schema.validation`)) return null;
    const className = config.text(`confluent.${part}.subject.name.strategy`)!;
    return className.slice(className.lastIndexOf(".") + 1) as SubjectNameStrategy;
  };
  const rules = { key: of("key"), value: of("value") };
  return rules.key === null && rules.value === null ? null : rules;
}
