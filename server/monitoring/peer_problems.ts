/** Describes the faults between this node and others. One node cannot know which side is at fault. */
import type { Services } from "../../broker/dispatch/services.ts";
import { DEMOTION_KEY } from "../../cluster/slow_broker/rules.ts";
import { bootstrapServers } from "../../config/quorum_voters.ts";
import {
  PEER_PROBLEM_CODES,
  type PeerProblem,
  type PeersReport,
} from "../../protocol/node_report.ts";
import { completeProblem, type Occurrence } from "../../protocol/problems/problem.ts";
import { colocationProblems, findColocated } from "./placement/colocation.ts";
import { migrationReport } from "./migration_health.ts";

export function describePeerProblem(
  { peer, kind, error, durationMs, isDemoted }: PeerProblem,
): Occurrence {
  const code = PEER_PROBLEM_CODES[kind];
  const values = { peer, seconds: Math.round(durationMs / 1000) };
  const duration = `for ${values.seconds} s`;
  switch (kind) {
    case "unreachable":
      return {
        code,
        values,
        problem: `Requests to node ${peer} have failed ${duration}. Cause: ${error}`,
        remedy: `If node ${peer} is running, check the firewall, DNS and credentials between the ` +
          "two nodes, and whether its disk has stalled.",
      };
    case "dns":
      return {
        code,
        values,
        problem:
          `DNS lookups of node ${peer} have been slow or failing ${duration}. Cause: ${error}`,
      };
    case "throttled":
      return {
        code,
        values,
        problem: `A CPU limit has throttled node ${peer} ${duration}: ${error}.`,
      };
    case "slow":
      return {
        code,
        values,
        problem: `Node ${peer} has been slow ${duration}: ${error}.`,
        remedy: `Check the network, disk and CPU of node ${peer}. ` +
          (isDemoted
            ? "Until it keeps up, it stays out of the ISRs that can spare it, and may fall far behind. " +
              "Stop no other node until `takhin cluster wait` succeeds."
            : `It stays in the ISRs, because ${DEMOTION_KEY} is false.`),
      };
  }
}

/** The report for `cluster status`. It needs no HTTP listener. */
export async function peersReport(services: Services): Promise<PeersReport> {
  const { nodeId, raft, clock, peerProblems, scheduler, image, config } = services;
  const ageMs = clock.monotonic() - raft.caughtUpMs;
  return {
    nodeId,
    metadataAgeMs: Number.isFinite(ageMs) ? Math.max(0, Math.round(ageMs)) : null,
    problems: peerProblems().map((each) => {
      const { problem, remedy } = completeProblem(describePeerProblem(each));
      return { ...each, problem, remedy };
    }),
    placementProblems: colocationProblems(await scheduler.run(findColocated(image))).map(
      completeProblem,
    ),
    // A dynamic quorum's voters come from the metadata log, whatever the configuration names.
    knownControllers: Math.max(raft.voters.length, bootstrapServers(config).length),
    migration: migrationReport(services),
  };
}
