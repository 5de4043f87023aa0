/**
 * Converts a mirror's state to and from config values. A value has at most 32,767 bytes, so a longer
 * string continues in the keys KEY.1, KEY.2 and so on.
 */
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import {
  MIRROR_ACLS,
  MIRROR_EXCLUDE,
  MIRROR_FILTERS,
  MIRROR_INCLUDE,
  MIRROR_RATE,
  MIRROR_SOURCE,
  MIRROR_SOURCE_CLUSTER_ID,
  MIRROR_STATE,
} from "./keys.ts";
import type { MirrorSettings, MirrorTopic } from "./model.ts";

type Values = ReadonlyMap<string, string>;

/** A code point takes at most four bytes. */
const CHUNK = /.{1,8000}/gsu;

const chunkKey = (key: string, index: number): string => index === 0 ? key : `${key}.${index}`;

export function isChunkOf(key: string, name: string): boolean {
  return name.startsWith(key) && /^(\.[1-9]\d*)?$/.test(name.slice(key.length));
}

export function splitValue(key: string, text: string): [name: string, value: string][] {
  return (text.match(CHUNK) ?? [""]).map((chunk, index) => [chunkKey(key, index), chunk]);
}

/** Returns the consecutive chunks of a value, or an empty array if the key is unset. */
export function chunksOf(key: string, values: Values): string[] {
  const found: string[] = [];
  while (values.has(chunkKey(key, found.length))) {
    found.push(values.get(chunkKey(key, found.length))!);
  }
  return found;
}

export function joinValue(key: string, values: Values): string | null {
  return values.has(key) ? chunksOf(key, values).join("") : null;
}

export function decodeMirrorTopic(values: Values): MirrorTopic | null {
  return parsePlainJson(joinValue(MIRROR_STATE, values) ?? "null");
}

export function encodeMirrorTopic(topic: MirrorTopic): [name: string, value: string][] {
  return splitValue(MIRROR_STATE, JSON.stringify(topic));
}

export function decodeMirrorSettings(values: Values): MirrorSettings | null {
  const source = values.get(MIRROR_SOURCE);
  const sourceClusterId = values.get(MIRROR_SOURCE_CLUSTER_ID);
  if (!source || !sourceClusterId) return null;
  const filters = MIRROR_FILTERS.filter(([, key]) => values.has(key));
  return {
    source,
    sourceClusterId,
    include: values.get(MIRROR_INCLUDE) ?? null,
    exclude: values.get(MIRROR_EXCLUDE) ?? null,
    ...Object.fromEntries(filters.map(([field, key]) => [field, values.get(key)])),
    copiesAcls: values.get(MIRROR_ACLS) !== "false",
    throttleBytesPerSecond: values.has(MIRROR_RATE) ? Number(values.get(MIRROR_RATE)) : null,
  };
}

/** Unset filters are omitted, because an older controller rejects their keys. */
export function encodeMirrorSettings(settings: MirrorSettings): [string, string | null][] {
  return [
    [MIRROR_SOURCE, settings.source],
    [MIRROR_SOURCE_CLUSTER_ID, settings.sourceClusterId],
    [MIRROR_INCLUDE, settings.include],
    [MIRROR_EXCLUDE, settings.exclude],
    [MIRROR_ACLS, String(settings.copiesAcls)],
    [MIRROR_RATE, settings.throttleBytesPerSecond?.toFixed(0) ?? null],
    ...MIRROR_FILTERS.map(([field, key]): [string, string | null] => [key, settings[field] ?? null])
      .filter(([, pattern]) => pattern !== null),
  ];
}
