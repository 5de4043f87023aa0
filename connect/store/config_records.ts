/** The records of the config topic. The key is `connector-NAME`, and a tombstone deletes the connector. */
import type { TextRecord } from "../../client/sequenced_topic.ts";
import { type StoredConnector, TARGET_STATES } from "./connector.ts";
import { CONNECT_STATUS_PARTITIONS } from "../../config/internal_topics.ts";
import {
  areIntegers,
  areStrings,
  decodeVersioned,
  encodeVersioned,
  type Fields,
  isObject,
} from "./versioned_json.ts";

const CONNECTOR_PREFIX = "connector-";

export function connectorRecord(name: string, connector: StoredConnector | null): TextRecord {
  return { key: CONNECTOR_PREFIX + name, value: connector && encodeVersioned(connector) };
}

/**
 * Ends each batch. It lets a writer distinguish its batch from an equal one of another node, and it
 * keeps the last batch, which has the sequence number, from being compacted away.
 */
export function changeRecord(id: string): TextRecord {
  return { key: "change", value: encodeVersioned({ id }) };
}

/** Returns null for a record that is not a connector. */
export function connectorNameOf({ key }: TextRecord): string | null {
  return key.startsWith(CONNECTOR_PREFIX) ? key.slice(CONNECTOR_PREFIX.length) : null;
}

function isTask(task: unknown): boolean {
  return isObject(task) && areIntegers(task.partition, task.generation) &&
    Number(task.partition) >= 0 && Number(task.partition) < CONNECT_STATUS_PARTITIONS;
}

/** An unknown kind is readable, and is treated as revoked. */
function isCredential(credential: unknown): boolean {
  if (!isObject(credential)) return credential === undefined;
  const { kind, name, fingerprint, fingerprints } = credential;
  if (kind === "apiKey") return areStrings(name, fingerprint);
  if (kind !== "scram" && kind !== "plain") return true;
  return Array.isArray(fingerprints) && fingerprints.length > 0;
}

function isOwner(owner: unknown): boolean {
  return isObject(owner) && isObject(owner.principal) && isCredential(owner.credential) &&
    areStrings(owner.host, owner.principal.type, owner.principal.name);
}

function isConnector(value: Fields): boolean {
  return areStrings(value.id, value.pluginVersion) &&
    areIntegers(value.generation, value.taskIdsUsed, value.topicsEpoch) &&
    (value.type === "source" || value.type === "sink") &&
    TARGET_STATES.some((state) => state === value.targetState) &&
    isOwner(value.owner) &&
    isObject(value.config) && Object.values(value.config).every((each) => areStrings(each)) &&
    Array.isArray(value.tasks) && value.tasks.every(isTask);
}

/** Throws `UnreadableRecordError`. */
export function decodeConnector(name: string, text: string): StoredConnector {
  return decodeVersioned(text, (value) => value.name === name && isConnector(value));
}
