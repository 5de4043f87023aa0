/**
 * The static broker settings in a backup. Most are only reported, but a restored cluster keeps the
 * retention of group offsets, which has no dynamic config.
 */
import { type BrokerConfig, brokerConfigKey } from "../../config/broker_config.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { storeStateRecord, storeStateWithPrefix } from "../image/incarnation.ts";
import type { MetadataImage } from "../image/metadata_image.ts";

export type Settings = Readonly<Record<string, string>>;

export const OFFSETS_RETENTION = "offsets.retention.minutes";
const UNLIMITED_MINUTES = String(2 ** 31 - 1);

const NOTE_PREFIX = "takhin.restore.";

/** A URL may have a password or a token. */
const URL_WITH_CREDENTIALS = /:\/\/[^\s,]*[@?]/;

/** Returns the static settings that contain no secret. */
export function publicSettingsOf({ staticConfigs }: BrokerConfig): Settings {
  return Object.fromEntries(
    staticConfigs.entries().filter(([name, value]) => {
      // A restored node that reused this file would reject its new directory.
      if (name === "takhin.identity.file") return false;
      const key = brokerConfigKey(name);
      return key !== undefined && key.type !== "password" &&
        (key.redact?.(value) ?? value) === value &&
        !URL_WITH_CREDENTIALS.test(value);
    }),
  );
}

/** A note is a hidden config that a restore leaves for the brokers, or for the next restore. */
export function restoreNoteRecord(name: string, value: string | null): MetadataRecord {
  return storeStateRecord(NOTE_PREFIX + name, value);
}

export function restoreNotesOf(image: MetadataImage): Map<string, string> {
  return new Map(storeStateWithPrefix(image, NOTE_PREFIX));
}

/** If the old settings are unknown (null), group offsets do not expire by default. */
export function restoredSettingsRecords(old: Settings | null): MetadataRecord[] {
  const minutes = old === null ? UNLIMITED_MINUTES : old[OFFSETS_RETENTION];
  return minutes === undefined ? [] : [restoreNoteRecord(OFFSETS_RETENTION, minutes)];
}

/** Returns the restored settings that apply to a node, because its own config lacks them. */
export function restoredSettings(image: MetadataImage, config: BrokerConfig): [string, string][] {
  const minutes = restoreNotesOf(image).get(OFFSETS_RETENTION);
  const applies = minutes !== undefined && !config.staticConfigs.has(OFFSETS_RETENTION);
  return applies ? [[OFFSETS_RETENTION, minutes]] : [];
}
