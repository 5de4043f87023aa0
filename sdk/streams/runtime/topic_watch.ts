/** Detects topics that are deleted, recreated or repartitioned while the application runs. */
import type { ClusterClient, TopicMetadata } from "../../../client/cluster.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import type { Layout } from "../cluster/layout.ts";
import { TopologyError } from "../model/errors.ts";
import { recreatedTopicError } from "./failures.ts";
import type { Reporter } from "./reporter.ts";
import { delay } from "./waiting.ts";

/** A broker's metadata can be stale, so a change must be seen in this many consecutive checks. */
const CONFIRMATIONS = 3;
const RECHECK_MS_MAX = 1_000;

export interface TopicWatchOptions {
  readonly cluster: ClusterClient;
  readonly layout: Layout;
  readonly intervalMs: number;
  readonly reporter: Reporter;
}

/** The topics whose partition counts determine the tasks. Output topics may grow. */
function inputTopics({ tasks, globals }: Layout): Set<string> {
  const sources = [...tasks.values()].flatMap(({ sources }) => sources);
  return new Set(
    [...sources, ...globals.map(({ table }) => table.source)].map(({ topic }) => topic),
  );
}

function changeOf(found: TopicMetadata, layout: Layout, inputs: Set<string>): TopologyError | null {
  const name = found.name!;
  const { topicId, partitions } = layout.topics.get(name)!;
  if (found.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
    return new TopologyError(
      `Topic "${name}" was deleted while the application was running. Create it again, or call ` +
        "reset() if it is an internal topic, and restart the application.",
    );
  }
  // The requests that use the topic report any other error.
  if (found.errorCode !== ErrorCode.NONE) return null;
  if (found.topicId !== topicId) return recreatedTopicError(name);
  if (found.partitions.length <= partitions || !inputs.has(name)) return null;
  return new TopologyError(
    `Topic "${name}" grew from ${partitions} to ${found.partitions.length} partitions while the ` +
      "application was running. Restart the application to read them. If the topic has stores, " +
      "call reset() first, because keys have moved to other partitions.",
  );
}

/** Rejects with `TopologyError` after a change, or with the signal's reason. */
export async function watchTopics(options: TopicWatchOptions, signal: AbortSignal): Promise<never> {
  const { cluster, layout, intervalMs, reporter } = options;
  const inputs = inputTopics(layout);
  for (let sightings = 0;;) {
    await delay(signal, sightings === 0 ? intervalMs : Math.min(intervalMs, RECHECK_MS_MAX));
    const { topics } = await reporter.retrying(
      "Checking the topics",
      signal,
      () => cluster.withRetries(() => cluster.metadata([...layout.topics.keys()])),
    );
    const change = topics.map((topic) => changeOf(topic, layout, inputs)).find(Boolean);
    sightings = change ? sightings + 1 : 0;
    if (sightings === CONFIRMATIONS) throw change;
  }
}
