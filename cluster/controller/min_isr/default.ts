/**
 * Chooses the `min.insync.replicas` that a new cluster stores (ADR 88). A controller may not know
 * how many brokers will join, so it decides again when the third one registers.
 */
import { minIsrFor, REPLICATED_BROKERS_MIN } from "../../../config/cluster_defaults.ts";
import type { BrokerConfig } from "../../../config/broker_config.ts";
import { findInternalTopic } from "../../../config/internal_topics.ts";
import { type MetadataRecord, metadataRecord } from "../../../protocol/metadata_records/mod.ts";
import { ConfigResourceType } from "../../image/metadata_image.ts";
import type { ControllerContext } from "../operation.ts";

const MIN_ISR = "min.insync.replicas";
const FACTOR = "default.replication.factor";

/** The minimum that the first controller stores. */
export function initialMinIsr(config: BrokerConfig): number {
  return config.staticConfigs.has(MIN_ISR)
    ? config.number(MIN_ISR)
    : minIsrFor(config.number(FACTOR));
}

/** The records that must accompany the first registration of a broker. */
export function grownMinIsrRecords(context: ControllerContext): MetadataRecord[] {
  const { image, config } = context;
  if (image.brokers.size + 1 !== REPLICATED_BROKERS_MIN) return [];
  if (config.staticConfigs.has(MIN_ISR) || !isUnused(context)) return [];
  const isConfigured = config.staticConfigs.has(FACTOR);
  const minIsr = minIsrFor(isConfigured ? config.number(FACTOR) : REPLICATED_BROKERS_MIN);
  if (minIsr <= config.number(MIN_ISR)) return [];
  return [metadataRecord("ConfigRecord", 0, {
    resourceType: ConfigResourceType.BROKER,
    resourceName: "",
    name: MIN_ISR,
    value: String(minIsr),
  })];
}

/**
 * A higher minimum would block the writes of existing topics while their replicas are being added.
 * It does not affect the single replica of a topic that a broker has created for itself.
 */
function isUnused({ image, config }: ControllerContext): boolean {
  return image.topicsByName.values().every(({ name, partitions }) =>
    findInternalTopic(name, config) !== undefined &&
    partitions.every(({ replicas }) => replicas.length === 1)
  );
}
