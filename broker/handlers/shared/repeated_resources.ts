/**
 * Some responses contain the full state of a resource each time the request names it. Limiting the repetitions
 * keeps such a response proportional to the state that the client may describe.
 */
import { forEachInSteps, type Steps } from "../../../lib/async/steps.ts";
import { KafkaError } from "../../../protocol/errors.ts";

/** How often a request may name the same resource. Kafka responds to duplicates, so a few are accepted. */
export const REPEATS_MAX = 10;

/** Counts how often a request names a resource, and the resources nested under it. */
export class ResourceCounter {
  private count = 0;
  private children: Map<string | number, ResourceCounter> | null = null;

  /** Returns the counter of a nested resource, such as a partition of a topic. */
  child(key: string | number): ResourceCounter {
    let child = (this.children ??= new Map()).get(key);
    if (child === undefined) this.children.set(key, child = new ResourceCounter());
    return child;
  }

  /** Counts a nested resource. Throws INVALID_REQUEST above the limit. */
  add(key: string | number): void {
    if (++this.child(key).count <= REPEATS_MAX) return;
    throw new KafkaError(
      "INVALID_REQUEST",
      `A request may name the same resource at most ${REPEATS_MAX} times; remove the duplicates.`,
    );
  }

  addAll(keys: Iterable<string | number>): Steps<void> {
    return forEachInSteps(keys, (key) => this.add(key));
  }
}
