/**
 * Prevents the reuse of schema IDs. The next ID follows the highest one in `_schemas`, but compaction removes the
 * records of permanently deleted schemas. Reusing an ID would decode existing records with the wrong schema.
 */
import type { Change } from "./records.ts";
import type { RegistryState } from "./state.ts";
import { contextOf } from "./subjects.ts";

/** Prepends a record of the highest ID for each context in which `changes` remove or overwrite an ID. */
export function withHighestIds(state: RegistryState, changes: readonly Change[]): Change[] {
  const contexts = new Set<string>();
  for (const change of changes) {
    if (change.kind !== "SCHEMA") continue;
    const old = state.version(change.subject, change.version, true);
    if (old !== null && old.id !== change.value?.id) contexts.add(contextOf(change.subject));
  }
  const highest = [...contexts].map((context): Change => (
    { kind: "HIGHEST_ID", context, id: state.highestId(context) }
  ));
  return [...highest, ...changes];
}
