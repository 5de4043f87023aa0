/** The filter of ListGroups. It is built once per request and shared by all shards. */
import { setInSteps, type Steps } from "../../lib/async/steps.ts";

/** Both sets are in lower case. An empty set matches every group. */
export interface GroupFilter {
  readonly states: ReadonlySet<string>;
  readonly kinds: ReadonlySet<string>;
}

/** Kafka's filter spells one state differently from its responses. Both spellings are accepted. */
function normalizedState(state: string): string {
  const name = state.toLowerCase().trim();
  return name === "not_ready" ? "notready" : name;
}

export function* groupFilter(
  states: readonly string[],
  kinds: readonly string[],
): Steps<GroupFilter> {
  return {
    states: yield* setInSteps(states.values().map(normalizedState)),
    kinds: yield* setInSteps(kinds.values().map((kind) => kind.toLowerCase())),
  };
}
