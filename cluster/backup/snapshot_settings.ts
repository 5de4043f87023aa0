/**
 * The cluster state that a snapshot stores in addition to its topics. It never has the incarnation
 * or a tiered storage config, so a restored node cannot claim the source's object store.
 */
import { apiKeyNameOf } from "../../config/api_keys.ts";
import { brokerConfigKey } from "../../config/broker_config.ts";
import { isMirrorKey, MIRROR_CREDENTIALS, MIRROR_SETTING_KEYS } from "../../config/mirror/keys.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord,
} from "../../protocol/metadata_records/mod.ts";
import { readSnapshot, snapshotBytes } from "../../raft/log/snapshot.ts";
import type { SourceSettings } from "../../storage/backup/create.ts";
import { SETTINGS_FILE, type SnapshotManifest } from "../../storage/backup/manifest.ts";
import { imageRecords } from "../image/image_records.ts";
import { ConfigResourceType, type MetadataImage } from "../image/metadata_image.ts";
import { MIRROR_OWNERSHIP_RESOURCE, MIRROR_RESOURCE } from "../image/mirror_topics.ts";

/** These configs describe the source's object store or replicas, and the restored node has neither. */
const SOURCE_ONLY_CONFIG =
  /(?:^|\.)(?:remote|local\.retention|reassignment|throttled)\.|^min\.insync\.replicas$/;

export const OMITTED_USERS = "SCRAM users";

/** Names the credentials that a record has a hash of, or returns null. */
function credentialsIn({ type, data }: MetadataRecord): string | null {
  if (type === "UserScramCredentialRecord") return OMITTED_USERS;
  return type === "ConfigRecord" && apiKeyNameOf(data.name) !== null ? "API keys" : null;
}

function isSetting({ type, data }: MetadataRecord): boolean {
  switch (type) {
    case "AccessControlEntryRecord":
    case "ClientQuotaRecord":
    case "UserScramCredentialRecord":
    case "DelegationTokenRecord":
      return true;
    case "ConfigRecord":
      if (isMirrorKey(data.name)) {
        return data.resourceType === ConfigResourceType.TOPIC ||
          data.resourceName === MIRROR_OWNERSHIP_RESOURCE ||
          (data.resourceName === MIRROR_RESOURCE &&
            [...MIRROR_SETTING_KEYS, MIRROR_CREDENTIALS].includes(data.name));
      }
      if (data.resourceType === ConfigResourceType.CLIENT_METRICS) return true;
      return data.resourceType === ConfigResourceType.BROKER &&
        /^\d*$/.test(data.resourceName) && !SOURCE_ONLY_CONFIG.test(data.name);
    default:
      return false;
  }
}

/** Names a setting that the snapshot must omit, or returns null. */
function omissionOf(record: MetadataRecord, includesCredentials: boolean): string | null {
  const { type, data } = record;
  const credentials = credentialsIn(record);
  if (credentials !== null) return includesCredentials ? null : credentials;
  if (type === "DelegationTokenRecord") return "delegation tokens";
  if (type !== "ConfigRecord" || data.resourceType !== ConfigResourceType.BROKER) return null;
  if (data.resourceName === MIRROR_OWNERSHIP_RESOURCE) return null;
  if (data.resourceName === MIRROR_RESOURCE) {
    return MIRROR_SETTING_KEYS.includes(data.name) ? null : "the mirror's credentials";
  }
  if (data.resourceName !== "") return `dynamic configs of broker ${data.resourceName}`;
  // As in DescribeConfigs, an unknown config counts as a password.
  const isPassword = (brokerConfigKey(data.name)?.type ?? "password") === "password";
  return isPassword ? `broker config ${data.name}` : null;
}

export function encodeSettings(
  image: MetadataImage,
  includesCredentials: boolean,
): Pick<SourceSettings, "bytes" | "hasCredentials" | "omitted"> {
  const records: MetadataRecord[] = [];
  const omitted = new Set<string>();
  for (const record of imageRecords(image).filter(isSetting)) {
    const omission = omissionOf(record, includesCredentials);
    if (omission === null) records.push(record);
    else omitted.add(omission);
  }
  return {
    bytes: records.length === 0 ? null : snapshotBytes(records.map(encodeMetadataRecord), 0),
    hasCredentials: records.some((record) => credentialsIn(record) !== null),
    omitted: [...omitted],
  };
}

/** Returns the settings of a verified snapshot. */
export function readSettings(
  files: FileSystem,
  directory: string,
  { settings }: SnapshotManifest,
): MetadataRecord[] {
  if (settings?.crc32c === undefined) return [];
  return readSnapshot(files, joinPath(directory, SETTINGS_FILE)).values.map(decodeMetadataRecord);
}
