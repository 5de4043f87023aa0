/**
 * UpdateFeatures (57, KIP-584) and the feature levels in ApiVersions. All levels are restored
 * afterward.
 */
import { ApiVersions } from "../../../../protocol/messages/18_api_versions.ts";
import { UpdateFeatures } from "../../../../protocol/messages/57_update_features.ts";
import type { Target } from "../target.ts";
import { SAFE_DOWNGRADE, setLevel, untilLevel, UPGRADE } from "../transactions/setup.ts";

const UNSAFE_DOWNGRADE = 3;
const UPGRADE_TYPES = [0, UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE, 4, -1];

/** Each feature's level in a new cluster, and the levels to request. */
const FEATURES: Readonly<Record<string, { level: number; requested: readonly number[] }>> = {
  "transaction.version": { level: 2, requested: [-1, 0, 1, 2, 3] },
  "group.version": { level: 1, requested: [-1, 0, 1, 2] },
  "share.version": { level: 2, requested: [-1, 0, 1, 2, 3] },
  "streams.version": { level: 1, requested: [-1, 0, 1, 2] },
  "eligible.leader.replicas.version": { level: 1, requested: [-1, 0, 1, 2] },
  "metadata.version": {
    level: 33,
    requested: [-1, 0, 1, 6, 7, 12, 17, 22, 28, 29, 30, 31, 32, 33, 34, 99],
  },
  "kraft.version": { level: 0, requested: [-1, 0, 2] },
  "no.such.feature": { level: 0, requested: [-1, 0, 1] },
  "": { level: 0, requested: [0, 1] },
};

interface Update {
  readonly feature: string;
  readonly maxVersionLevel: number;
  readonly upgradeType?: number;
  readonly allowDowngrade?: boolean;
}

function send(target: Target, label: string, updates: readonly Update[], validateOnly: boolean) {
  return target.sendAllVersions(label, UpdateFeatures, (version) => ({
    featureUpdates: updates.map(({ upgradeType, allowDowngrade, ...update }) => ({
      ...update,
      ...(version < 1 ? { allowDowngrade: allowDowngrade ?? false } : { upgradeType }),
    })),
    ...(version < 1 ? {} : { validateOnly }),
  }));
}

export async function testFeatures(target: Target): Promise<void> {
  for (const [feature, { level, requested }] of Object.entries(FEATURES)) {
    for (const maxVersionLevel of requested) {
      for (const upgradeType of UPGRADE_TYPES) {
        // Version 0 has no `validateOnly`, so it is tested below with real updates.
        const label = `validate ${feature} ${maxVersionLevel} type ${upgradeType}`;
        for (const version of [1, 2]) {
          await target.send(label, UpdateFeatures, version, {
            featureUpdates: [{ feature, maxVersionLevel, upgradeType }],
            validateOnly: true,
          });
        }
      }
    }
    await send(target, `${feature} unchanged`, [{ feature, maxVersionLevel: level }], false);
  }
  await send(target, "none", [], false);
  await send(target, "none, validated", [], true);
  const one = { feature: "transaction.version", maxVersionLevel: 1, upgradeType: SAFE_DOWNGRADE };
  const two = { feature: "group.version", maxVersionLevel: 9, upgradeType: UPGRADE };
  await send(target, "valid and invalid", [one, two], true);
  await send(target, "invalid and valid", [two, one], true);
  await send(target, "twice", [one, { ...one, maxVersionLevel: 0 }], true);
  for (const timeoutMs of [0, -1]) {
    await target.sendAllVersions(`timeout ${timeoutMs}`, UpdateFeatures, {
      timeoutMs,
      featureUpdates: [],
    });
  }
  for (const allowDowngrade of [false, true]) {
    await target.send(`downgrade allowed: ${allowDowngrade}`, UpdateFeatures, 0, {
      featureUpdates: [{ feature: "transaction.version", maxVersionLevel: 1, allowDowngrade }],
    });
  }
  await setLevel(target, "transaction.version", 2);
  await testLevels(target);
}

/**
 * Downgrades features and upgrades them again. Skips `metadata.version`, which cannot be
 * downgraded, and `group.version`, because groups may exist.
 */
async function testLevels(target: Target): Promise<void> {
  const set = async (feature: string, maxVersionLevel: number, upgradeType: number) => {
    const label = `${feature} to ${maxVersionLevel}`;
    for (const version of [1, 2]) {
      await target.send(label, UpdateFeatures, version, {
        featureUpdates: [{ feature, maxVersionLevel, upgradeType }],
        validateOnly: false,
      });
    }
    await untilLevel(target, feature, maxVersionLevel);
    await target.sendAllVersions(
      `after ${label}`,
      ApiVersions,
      (version) =>
        version < 3 ? null : { clientSoftwareName: "takhin", clientSoftwareVersion: "1" },
    );
  };
  const both: [string, number[]][] = [
    ["transaction.version", [1, 0, 2]],
    ["share.version", [1, 0, 2]],
    ["streams.version", [0, 1]],
    ["eligible.leader.replicas.version", [0, 1]],
  ];
  for (const [feature, levels] of both) {
    let current = FEATURES[feature].level;
    for (const level of levels) {
      await set(feature, level, level < current ? SAFE_DOWNGRADE : UPGRADE);
      current = level;
    }
  }
}
