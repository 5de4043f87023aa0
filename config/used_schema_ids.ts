/**
 * The highest schema IDs ever assigned, which the cluster metadata keeps so that they outlive `_schemas` (ADR 22).
 * Registries read and raise them through a config of that topic, which is listed only on request.
 */
import { parsePlainJson } from "../lib/text/plain_json.ts";
import { CLEANUP_POLICY, FIRST_SCHEMA_ID } from "./internal_topics.ts";

export const USED_SCHEMA_IDS = "takhin.schemas.used.ids";

/** The configs that a registry reads before it writes. */
export const REGISTRY_KEYS: readonly string[] = [CLEANUP_POLICY, FIRST_SCHEMA_ID, USED_SCHEMA_IDS];

export const SCHEMA_ID_MAX = 2 ** 31 - 1;

/** Skips the IDs that may have been assigned after the last one that is known. */
export const SCHEMA_ID_GAP = 10_000;

/** From the start of a mirror on, `UsedSchemaIds.all` is at least this, and follows the IDs that are assigned here. */
export const MIRROR_SCHEMA_ID_MIN = 100_000_000;

/**
 * Returns an ID that another registry, which continues after `highest`, does not reach. `fraction` is random, because
 * that registry may skip IDs too. A skip takes 1% to 11% of the remaining IDs, so repeated skips leave some.
 */
export function skipSchemaIds(highest: number, fraction: number): number {
  return highest + Math.floor((SCHEMA_ID_MAX - highest) * (0.01 + fraction / 10));
}

export interface UsedSchemaIds {
  readonly byContext: Readonly<Record<string, number>>;
  /** The IDs up to this one count as used in every context. */
  readonly all: number;
  /** Set if `_schemas` was deleted before any ID was recorded. */
  readonly isUnknown: boolean;
}

export const NO_USED_IDS: UsedSchemaIds = { byContext: {}, all: 0, isUnknown: false };

/** At three bytes per character, the JSON still fits in a config value. */
const JSON_LENGTH_MAX = 10_000;

const isId = (id: unknown): boolean =>
  Number.isInteger(id) && (id as number) >= 0 && (id as number) <= SCHEMA_ID_MAX;

/** Returns null if the text is invalid. */
export function parseUsedIds(text: string): UsedSchemaIds | null {
  if (text.length > JSON_LENGTH_MAX) return null;
  try {
    const { byContext, all, isUnknown } = parsePlainJson(text) ?? {};
    const isValid = isId(all) && byContext instanceof Object &&
      Object.entries(byContext).every(([context, id]) => /^[.*]/.test(context) && isId(id));
    return isValid ? { byContext, all, isUnknown: isUnknown === true } : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

/** Returns the highest used ID in a context, or in any context. */
export function highestUsedId({ byContext, all }: UsedSchemaIds, context?: string): number {
  const ids = context === undefined ? Object.values(byContext) : [byContext[context] ?? 0];
  return ids.reduce((highest, id) => Math.max(highest, id), all);
}

/** Never lowers an ID. If the contexts no longer fit, they all get the highest one. */
export function raiseUsedIds(
  used: UsedSchemaIds,
  by: Pick<UsedSchemaIds, "byContext" | "all">,
): UsedSchemaIds {
  const higher = Object.entries(by.byContext)
    .filter(([context, id]) => id > highestUsedId(used, context));
  const byContext = { ...used.byContext, ...Object.fromEntries(higher) };
  const raised = { ...used, byContext, all: Math.max(used.all, by.all) };
  return JSON.stringify(raised).length <= JSON_LENGTH_MAX
    ? raised
    : { ...used, byContext: {}, all: highestUsedId(raised) };
}

/** @param firstId The deleted topic's `takhin.schemas.first.id`, or 0. */
export function usedIdsAfterDeletion(used: UsedSchemaIds, firstId: number): UsedSchemaIds {
  const highest = highestUsedId(used);
  return {
    byContext: {},
    all: Math.min(Math.max(highest, firstId) + SCHEMA_ID_GAP, SCHEMA_ID_MAX),
    isUnknown: highest === 0 || (used.isUnknown && firstId === 0),
  };
}

/** Completes "The topic _schemas", or returns null if the IDs are known. */
export function unknownIdsReason(used: UsedSchemaIds | null | undefined): string | null {
  return used?.isUnknown ? "was deleted before its highest schema ID was recorded" : null;
}
