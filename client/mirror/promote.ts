/** `mirror promote`: makes mirror topics writable (ADR 59). It can be rerun after an interruption at any point. */
import type { MirrorState, MirrorTopic } from "../../config/mirror/model.ts";
import type { ClusterClient } from "../cluster.ts";
import {
  CLUSTER,
  filterTopics,
  type Finding,
  findingsOf,
  laggingBrokers,
  poll,
  selectTopics,
  STEP_TIMEOUT_MS,
  timeout,
  type Topics,
} from "./cutover.ts";
import { ForcedPromotion } from "./forced_promotion.ts";
import { readBounds } from "./logs/layout.ts";
import { isUnpromoted, PlannedPromotion, type PromotionOptions } from "./planned_promotion.ts";
import { promotionWarnings } from "./promotion_checks.ts";
import { readMirrorReports } from "./reports.ts";

export interface PromotedTopic {
  readonly name: string;
  readonly state: MirrorState;
  /** By partition, once the topic is promoted. */
  readonly endOffsets: readonly number[] | null;
  /** The last known number of source offsets that were not copied. This and the next field are null if unknown. */
  readonly lag: number | null;
  /** A transaction counts once in each of its partitions. */
  readonly abortedTransactions: number | null;
}

export interface Promotion {
  readonly topics: readonly PromotedTopic[];
  /** Empty if the promotion succeeded or, in a dry run, would not have to wait. */
  readonly blockers: readonly Finding[];
  readonly warnings: readonly Finding[];
}

function rolledBackProblem({ state }: MirrorTopic): string | null {
  return state === "rolled-back" ? "it was rolled back; delete it here to mirror it again" : null;
}

function forcedWarning({ reason, unverified }: MirrorTopic): string | null {
  const cause = reason ?? unverified;
  return cause && `its records may differ from the source's: ${cause}`;
}

/** Finds the reasons why a write to a promoted topic could still be rejected. */
async function unwritable(client: ClusterClient, topics: Topics): Promise<Finding[]> {
  const lagging = laggingBrokers(await readMirrorReports(client), topics);
  // This throws a retriable error unless every partition has a working leader.
  if (lagging.length === 0) await readBounds(client, [...topics.keys()]);
  const unpromoted = filterTopics(topics, isUnpromoted);
  return lagging.concat(findingsOf(unpromoted, () => "it is not promoted yet; rerun the command"));
}

function summarize(topics: Topics, forced: ForcedPromotion | null): PromotedTopic[] {
  return Array.from(topics, ([name, { state, isForced, promotionOffsets: endOffsets }]) => {
    const planned = endOffsets !== null && !isForced ? 0 : null;
    const abortedTransactions = planned ?? forced?.abortedTransactions.get(name) ?? null;
    const lag = planned ?? forced?.lags.get(name) ?? null;
    return { name, state, endOffsets, lag, abortedTransactions };
  });
}

/** `source` is not used, and may be null, if the promotion is forced. Throws `KafkaError` or `ConnectionError`. */
export async function promoteTopics(
  client: ClusterClient,
  source: ClusterClient | null,
  options: PromotionOptions,
): Promise<Promotion> {
  const { topics: selected, unknown } = await selectTopics(client, options.topics);
  const rolledBack = findingsOf(selected, rolledBackProblem);
  const refusals = options.topics === null ? [] : [...unknown, ...rolledBack];
  if (options.isForced && options.topics === null && selected.size === 0) {
    refusals.push({ resource: CLUSTER, message: "this cluster has no mirror topics" });
  }
  if (refusals.length > 0) {
    return { topics: summarize(selected, null), blockers: refusals, warnings: [] };
  }
  const forced = options.isForced ? new ForcedPromotion(client, options) : null;
  const planned = forced ? null : new PlannedPromotion(client, source!, options);
  const forcedWarnings = forced &&
    [...findingsOf(selected, forcedWarning), ...await promotionWarnings(client, selected)];
  let blockers = await (forced ?? planned!).run(selected);
  let { topics } = await selectTopics(client, options.topics);
  if (blockers.length === 0 && !options.isDryRun) {
    blockers = await poll(client, timeout(client, STEP_TIMEOUT_MS), async () => {
      if (topics.values().some(isUnpromoted)) {
        ({ topics } = await selectTopics(client, options.topics));
      }
      return await unwritable(client, topics);
    });
  }
  const warnings = forcedWarnings ?? planned!.warnings ?? await promotionWarnings(client, topics);
  topics = filterTopics(topics, (topic) => rolledBackProblem(topic) === null);
  return {
    topics: summarize(topics, forced),
    blockers,
    warnings: [...rolledBack, ...warnings, ...planned?.schemaWarnings ?? []],
  };
}
