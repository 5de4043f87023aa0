/** Runs the replay of `takhin group replay`, which stores the position for both. */
import type { ClusterClient } from "../../client/cluster.ts";
import { replaySteps } from "../../client/replay/group_replay.ts";
import { unreplayedRanges } from "../../client/replay/unreplayed.ts";
import { schedulerOf } from "../../lib/async/scheduler.ts";
import type { ReplayProblem, ReplayResult } from "./api.d.ts";

const PROBLEMS_MAX = 100;

export async function replayDeadLetters(
  client: ClusterClient,
  groupId: string,
  dryRun: boolean,
): Promise<ReplayResult> {
  const result = { replayed: 0, failed: 0, isBlocked: false, problems: [] as ReplayProblem[] };
  const [range] = await client.withRetries(() => unreplayedRanges(client, groupId));
  if (range === undefined) return result;
  const scheduler = schedulerOf(client.clock);
  const request = { topic: range.topic };
  for await (const step of replaySteps({ client, groupId, request, dryRun, scheduler })) {
    for (const { records } of step.topics) result.replayed += records;
    result.failed += step.refused;
    result.isBlocked ||= step.blockedPartitions.length > 0;
    for (const problem of step.problems.slice(0, PROBLEMS_MAX - result.problems.length)) {
      result.problems.push({ ...problem, offset: Number(problem.offset) });
    }
  }
  return result;
}
