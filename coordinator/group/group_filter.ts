/** The filter of ListGroups. It is built once per request and shared by all shards. */
import { setInSteps, type Steps } from "../../lib/async/pacer.ts";

/** Both sets are in lower case. An empty set matches every group. */
export interface GroupFilter {
  readonly states: ReadonlySet<string>;
  readonly kinds: ReadonlySet<string>;
}

export function* groupFilter(
  states: readonly string[],
  kinds: readonly string[],
): Steps<GroupFilter> {
  return {
    states: yield* setInSteps(states.values().map((state) => state.toLowerCase().trim())),
    kinds: yield* setInSteps(kinds.values().map((kind) => kind.toLowerCase())),
  };
}
