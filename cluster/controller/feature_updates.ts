/** UpdateFeatures (57) as the controller decides it (`FeatureControlManager`; KIP-584, KIP-1022). */
import { KafkaError } from "../../protocol/errors.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import {
  ELR_VERSION,
  FEATURE_DEPENDENCIES,
  isMetadataChangedBetween,
  KRAFT_VERSION,
  METADATA_VERSION,
  metadataVersion,
  SUPPORTED_FEATURES,
} from "../features.ts";
import { ConfigResourceType, configsOf } from "../image/metadata_image.ts";
import type { ControllerContext, Decision } from "./operation.ts";

/** What a request may do to a level (`FeatureUpdate.UpgradeType`). */
export const UpgradeType = { UPGRADE: 1, SAFE_DOWNGRADE: 2, UNSAFE_DOWNGRADE: 3 } as const;

export interface FeatureUpdate {
  readonly feature: string;
  readonly level: number;
  readonly upgradeType: number;
}

const MIN_ISR = "min.insync.replicas";

/**
 * Sets feature levels, all or none. `kraftVersion` is that of the quorum, which its own log keeps.
 * Throws INVALID_UPDATE_VERSION.
 */
export function updateFeatures(
  updates: readonly FeatureUpdate[],
  validateOnly: boolean,
  kraftVersion: number,
  context: ControllerContext,
): Decision<void> {
  const { image } = context;
  const wanted = new Map(updates.map((update) => [update.feature, update]));
  const proposed = new Map(image.features);
  for (const { feature, level } of wanted.values()) proposed.set(feature, level);
  const records = [...wanted.values()].flatMap((update) =>
    updateFeature(update, proposed, kraftVersion, context)
  );
  if (validateOnly) return { records: [], response: undefined };
  const elr = wanted.get(ELR_VERSION)?.level ?? 0;
  const safety = elr > 0 ? elrSafetyRecords(context) : [];
  return { records: [...safety, ...records], response: undefined };
}

function refuse(feature: string, level: number, why: string): never {
  throw new KafkaError(
    "INVALID_UPDATE_VERSION",
    `Invalid update version ${level} for feature ${feature}. ${why}`,
  );
}

function updateFeature(
  { feature, level, upgradeType }: FeatureUpdate,
  proposed: ReadonlyMap<string, number>,
  kraftVersion: number,
  context: ControllerContext,
): MetadataRecord[] {
  const { image } = context;
  if (!Object.values<number>(UpgradeType).includes(upgradeType)) {
    refuse(feature, level, "The controller does not support the given upgrade type.");
  }
  if (level < 0) refuse(feature, level, "A feature version cannot be less than 0.");
  requireSupported(feature, level, context);
  const present = feature === METADATA_VERSION
    ? metadataVersion(image)
    : feature === KRAFT_VERSION
    ? kraftVersion
    : image.features.get(feature) ?? 0;
  const isUpgrade = upgradeType === UpgradeType.UPGRADE;
  if (level < present && isUpgrade) {
    refuse(
      feature,
      level,
      "Can't downgrade the version of this feature without setting the upgrade type to either " +
        "safe or unsafe downgrade.",
    );
  }
  if (level > present && !isUpgrade) refuse(feature, level, "Can't downgrade to a newer version.");
  if (feature === METADATA_VERSION) requireSafe(present, level, upgradeType);
  else if (feature === KRAFT_VERSION) return updateKraftVersion(level, present, isUpgrade);
  else requireDependencies(feature, level, proposed);
  return [metadataRecord("FeatureLevelRecord", 0, { name: feature, featureLevel: level })];
}

/** The controller and every broker have to know the level. */
function requireSupported(
  feature: string,
  level: number,
  { image, nodeId }: ControllerContext,
): void {
  const own = SUPPORTED_FEATURES.find(({ name }) => name === feature);
  const nodes = [
    { who: `Local controller ${nodeId}`, range: own },
    ...Array.from(image.brokers.values(), ({ id, features }) => ({
      who: `Broker ${id}`,
      range: features.find(({ name }) => name === feature),
    })),
  ];
  for (const { who, range } of nodes) {
    const max = range?.max ?? 0;
    const min = range?.min ?? 0;
    if (level >= min && level <= max) continue;
    if (max === 0) refuse(feature, level, `${who} does not support this feature.`);
    const versions = min === max ? String(min) : `${min}-${max}`;
    refuse(feature, level, `${who} only supports versions ${versions}`);
  }
}

function requireSafe(present: number, level: number, upgradeType: number): void {
  if (level >= present || !isMetadataChangedBetween(level, present)) return;
  const why = upgradeType === UpgradeType.UNSAFE_DOWNGRADE
    ? "Unsafe metadata downgrade is not supported in this version."
    : "Refusing to perform the requested downgrade because it might delete metadata information.";
  throw new KafkaError(
    "INVALID_UPDATE_VERSION",
    `Unsupported metadata.version downgrade from ${present} to ${level}. ${why}`,
  );
}

/** The level of the quorum's own log, which was raised before if it could be. */
function updateKraftVersion(level: number, present: number, isUpgrade: boolean): MetadataRecord[] {
  if (level !== present) {
    refuse(
      KRAFT_VERSION,
      level,
      isUpgrade
        ? "Other controllers cannot reach this node: it has no listener for them."
        : "Can't downgrade the version of this feature.",
    );
  }
  return isUpgrade ? [metadataRecord("NoOpRecord", 0, {})] : [];
}

function requireDependencies(
  feature: string,
  level: number,
  proposed: ReadonlyMap<string, number>,
): void {
  if (!SUPPORTED_FEATURES.some(({ name }) => name === feature)) {
    refuse(feature, level, `There is no feature ${feature}.`);
  }
  const wanted = FEATURE_DEPENDENCIES.get(feature);
  if (wanted === undefined || level < 1) return;
  if ((proposed.get(wanted.name) ?? 0) >= wanted.level) return;
  refuse(
    feature,
    level,
    `${feature} could not be set to ${level} because it depends on ${wanted.name} level ` +
      wanted.level,
  );
}

/** Eligible leader replicas need one minimum of in-sync replicas for the whole cluster (KIP-966). */
function elrSafetyRecords({ image, config }: ControllerContext): MetadataRecord[] {
  const records: MetadataRecord[] = [];
  const set = (resourceName: string, value: string | null) =>
    records.push(metadataRecord("ConfigRecord", 0, {
      resourceType: ConfigResourceType.BROKER,
      resourceName,
      name: MIN_ISR,
      value,
    }));
  if (!configsOf(image, ConfigResourceType.BROKER, "").has(MIN_ISR)) {
    set("", String(config.number(MIN_ISR)));
  }
  for (const id of image.brokers.keys()) {
    const name = String(id);
    if (configsOf(image, ConfigResourceType.BROKER, name).has(MIN_ISR)) set(name, null);
  }
  return records;
}
