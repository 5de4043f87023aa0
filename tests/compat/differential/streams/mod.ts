/** The suites for streams groups: APIs 88, 89 and 93. */
import { runWithTopics } from "../groups/mod.ts";
import { TOPICS, waitForCoordinatorMetadata } from "../groups/setup.ts";
import type { Target } from "../target.ts";
import { STREAMS_OTHER_APIS } from "./other_apis.ts";
import { STREAMS_REBALANCES } from "./rebalances.ts";
import { STREAMS_REQUESTS } from "./requests.ts";

export function testStreamsGroups(target: Target): Promise<void> {
  return runWithTopics(
    target,
    [...STREAMS_REBALANCES, ...STREAMS_OTHER_APIS, ...STREAMS_REQUESTS],
    () => waitForCoordinatorMetadata(target, TOPICS),
  );
}
