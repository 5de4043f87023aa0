/** The names of Kafka's ACL enums. */

/** In each of these arrays, the index is the protocol code. */
export const RESOURCE_TYPES = [
  "UNKNOWN",
  "ANY",
  "TOPIC",
  "GROUP",
  "CLUSTER",
  "TRANSACTIONAL_ID",
  "DELEGATION_TOKEN",
] as const;

export const PATTERN_TYPES = ["UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED"] as const;

export const OPERATIONS = [
  "UNKNOWN",
  "ANY",
  "ALL",
  "READ",
  "WRITE",
  "CREATE",
  "DELETE",
  "ALTER",
  "DESCRIBE",
  "CLUSTER_ACTION",
  "DESCRIBE_CONFIGS",
  "ALTER_CONFIGS",
  "IDEMPOTENT_WRITE",
] as const;

export const PERMISSIONS = ["UNKNOWN", "ANY", "DENY", "ALLOW"] as const;

/** Returns the name for a code, or UNKNOWN if the API has no name for it. */
export function nameOf<T extends string>(names: readonly T[], number: number): T {
  return names[number] ?? names[0];
}

/**
 * Decodes Kafka's bit field of authorized operations. The result is empty if they were not
 * requested.
 */
export function operationsOf(bits: number): string[] {
  if (bits === -(2 ** 31)) return [];
  return OPERATIONS.filter((_, number) => (bits >>> number) & 1);
}
