/** The config keys through which a mirror is stored, read and changed (ADR 59). */

export const MIRROR_SOURCE = "takhin.mirror.source";
export const MIRROR_SOURCE_CLUSTER_ID = "takhin.mirror.source.cluster.id";
export const MIRROR_INCLUDE = "takhin.mirror.include";
export const MIRROR_EXCLUDE = "takhin.mirror.exclude";
export const MIRROR_ACLS = "takhin.mirror.acls.enable";
export const MIRROR_RATE = "takhin.mirror.throttled.rate";
export const MIRROR_CREDENTIALS = "takhin.mirror.credentials";

/** The optional patterns of `MirrorSettings`, with their keys and the options of `mirror start`. */
export const MIRROR_FILTERS = [
  ["includeGroups", "takhin.mirror.groups.include", "--include-groups"],
  ["excludeGroups", "takhin.mirror.groups.exclude", "--exclude-groups"],
  ["includePrincipals", "takhin.mirror.principals.include", "--include-principals"],
  ["excludePrincipals", "takhin.mirror.principals.exclude", "--exclude-principals"],
] as const;

export const MIRROR_FILTER_KEYS: readonly string[] = MIRROR_FILTERS.map(([, key]) => key);

/** The cluster-wide keys other than the credentials. */
export const MIRROR_SETTING_KEYS: readonly string[] = [
  MIRROR_SOURCE,
  MIRROR_SOURCE_CLUSTER_ID,
  MIRROR_INCLUDE,
  MIRROR_EXCLUDE,
  MIRROR_ACLS,
  MIRROR_RATE,
  ...MIRROR_FILTER_KEYS,
];

/** A topic's `MirrorTopic` as JSON. It is described only on request, so tools that copy configs never see it. */
export const MIRROR_STATE = "takhin.mirror.state";
/** The cluster's `TopicOwnership` as JSON, which is also described only on request. */
export const MIRROR_OWNERSHIP = "takhin.mirror.ownership";
/** Carries a `MirrorChange` as JSON in IncrementalAlterConfigs, and is never stored. */
export const MIRROR_CHANGE = "takhin.mirror.change";

export function isMirrorKey(name: string): boolean {
  return name.startsWith("takhin.mirror.");
}

export function withoutMirrorKeys<V>(configs: Iterable<readonly [string, V]>): Map<string, V> {
  return new Map([...configs].filter(([name]) => !isMirrorKey(name)));
}
