/** Broker setup for transaction scenarios. */
import { InitProducerId } from "../../../../protocol/messages/22_init_producer_id.ts";
import { FindCoordinator } from "../../../../protocol/messages/10_find_coordinator.ts";
import { ApiVersions } from "../../../../protocol/messages/18_api_versions.ts";
import { UpdateFeatures } from "../../../../protocol/messages/57_update_features.ts";
import { until } from "../groups/setup.ts";
import type { Target } from "../target.ts";

/** Shared topics that transactions can add. No scenario reads them. */
export const TOPIC_A = "transactions-a";
export const TOPIC_B = "transactions-b";
export const TOPICS: Readonly<Record<string, number>> = { [TOPIC_A]: 4, [TOPIC_B]: 2 };

/** More than one, but few enough to wait for each partition's coordinator. */
export const TRANSACTION_PARTITIONS = 4;

/** Broker configs that keep transaction scenarios fast. */
export const TRANSACTION_CONFIGS: Readonly<Record<string, string>> = {
  "transaction.state.log.num.partitions": String(TRANSACTION_PARTITIONS),
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "200",
};

export const TRANSACTION_VERSION = "transaction.version";
const TRANSACTION = 1;
export const UPGRADE = 1;
export const SAFE_DOWNGRADE = 2;

/**
 * Waits until the transaction coordinators are loaded. FindCoordinator triggers creation of
 * `__transaction_state`.
 */
export async function untilTransactions(target: Target): Promise<void> {
  const coordinatorKeys = Array.from({ length: TRANSACTION_PARTITIONS }, (_, i) => `warm-${i}`);
  await until("transaction coordinator not found", target, async () => {
    const { coordinators } = await target.get(FindCoordinator, 6, {
      keyType: TRANSACTION,
      coordinatorKeys,
    });
    return coordinators.every(({ errorCode }) => errorCode === 0);
  });
  for (const transactionalId of coordinatorKeys) {
    await until("transaction coordinators did not load", target, async () => {
      const body = { transactionalId, transactionTimeoutMs: 60_000 };
      return (await target.get(InitProducerId, 5, body)).errorCode === 0;
    });
  }
}

/** Returns the finalized feature levels that the broker reports. */
export async function finalizedLevels(target: Target): Promise<Map<string, number>> {
  const { finalizedFeatures } = await target.get(ApiVersions, 4, {
    clientSoftwareName: "takhin",
    clientSoftwareVersion: "1",
  });
  return new Map(finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]));
}

/** Waits until the broker reports the feature level. */
export async function untilLevel(target: Target, feature: string, level: number): Promise<void> {
  await until(`${feature} is not ${level}`, target, async () => {
    return ((await finalizedLevels(target)).get(feature) ?? 0) === level;
  });
}

/** Finalizes a feature level and waits until the broker reports it. */
export async function setLevel(target: Target, feature: string, level: number): Promise<void> {
  const current = (await finalizedLevels(target)).get(feature) ?? 0;
  if (current === level) return;
  const upgradeType = level > current ? UPGRADE : SAFE_DOWNGRADE;
  const { errorCode, errorMessage } = await target.get(UpdateFeatures, 2, {
    featureUpdates: [{ feature, maxVersionLevel: level, upgradeType }],
  });
  if (errorCode !== 0) throw new Error(`${target.name}: ${feature} ${level}: ${errorMessage}`);
  await untilLevel(target, feature, level);
}
