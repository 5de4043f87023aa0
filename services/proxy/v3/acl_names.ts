/** Names of what rights are about, with Kafka's numbers. */

/** The number is the place in the list. */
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

/** The name for a number; what the API has no name for is unknown. */
export function nameOf<T extends string>(names: readonly T[], number: number): T {
  return names[number] ?? names[0];
}

/** What somebody may do, by Kafka's bit field; nothing where it was not asked for. */
export function operationsOf(bits: number): string[] {
  if (bits === -(2 ** 31)) return [];
  return OPERATIONS.filter((_, number) => (bits >>> number) & 1);
}
