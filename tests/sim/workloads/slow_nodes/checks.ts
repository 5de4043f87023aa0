/** Rules for the changes that a cluster makes, or must not make, because a node seems slow. */
import { describeChange, evictedBy, type PartitionChange } from "../../checks/metadata_watcher.ts";
import { reportedProblems } from "../../checks/reported_problems.ts";
import { InvariantViolationError } from "../../core/simulation.ts";
import type { WatchedCluster } from "./cluster.ts";
import { shrinkObstacle } from "./layout.ts";

export const SLOW_BROKER_DETECTED = /^detected a slow broker/;
export const LEADERSHIP_MOVED = /^moved leadership away from a slow broker/;
const BROKER_BYPASSED = /^bypassed an unresponsive broker/;

const MINUTE_MS = 60_000;

/**
 * A slow broker returns after 10, 20 and 40 seconds, so it can leave and rejoin an ISR three times
 * in a minute. The rest allows for the controller fencing it, and for a crash.
 */
const ISR_CHANGES_PER_MINUTE_MAX = 10;

/** Leadership can move away and back as often as the broker leaves and rejoins. */
const LEADER_CHANGES_PER_MINUTE_MAX = 6;

const HEALTH_CHECK_INTERVAL_MS = 1000;

/** One fault may move a partition's leader away, and back. */
const LEADER_MOVES_PER_FAULT_MAX = 2;

/** Returns the available replicas that left the ISR, unless a reassignment removed them. */
export function demotedBy(change: PartitionChange): number[] {
  return evictedBy(change).filter((id) => change.after.replicas.includes(id));
}

/** Checks the floor and the racks whenever an available replica leaves an ISR while `isEarly` holds. */
export function checkEarlyShrinks(cluster: WatchedCluster, isEarly: () => boolean): void {
  const { sim, layout, watcher } = cluster;
  watcher.changeListeners.push((change) => {
    const evicted = demotedBy(change);
    if (evicted.length === 0 || !isEarly()) return;
    const rule = shrinkObstacle(layout, cluster.topic(change.topic), change.before.isr, evicted);
    if (rule === null) return;
    sim.fail(`expected an early shrink to retain ${rule}, but ${describeChange(change)}`);
  });
}

/** Limits how often the ISR and the leader of each partition change in any minute. */
export function boundChangeRates({ sim, watcher }: WatchedCluster): void {
  const recentTimes = new Map<string, readonly number[]>();
  const record = (subject: string, changesMax: number) => {
    const earlier = (recentTimes.get(subject) ?? []).filter((ms) => ms > sim.nowMs - MINUTE_MS);
    const times = [...earlier, sim.nowMs];
    recentTimes.set(subject, times);
    if (times.length <= changesMax) return;
    sim.fail(
      `expected ${subject} to change at most ${changesMax} times per minute, ` +
        `but it changed at ${times.join(", ")} ms`,
    );
  };
  watcher.changeListeners.push(({ name, before, after }) => {
    if (`${before.isr.toSorted()}` !== `${after.isr.toSorted()}`) {
      record(`the ISR of ${name}`, ISR_CHANGES_PER_MINUTE_MAX);
    }
    if (before.leader !== after.leader) {
      record(`the leader of ${name}`, LEADER_CHANGES_PER_MINUTE_MAX);
    }
  });
}

/** Limits each partition's leader moves by the number of faults so far. A reassignment's own move is free. */
export function boundLeaderMoves({ sim, watcher }: WatchedCluster, faultCount: () => number): void {
  const leadersByName = new Map<string, { readonly ids: number[]; moves: number }>();
  watcher.changeListeners.push(({ name, before, after }) => {
    const leaders = leadersByName.get(name) ?? { ids: [before.leader], moves: 0 };
    leadersByName.set(name, leaders);
    const previous = leaders.ids.at(-1)!;
    if (after.leader < 0 || after.leader === previous) return;
    leaders.ids.push(after.leader);
    if (!after.replicas.includes(previous)) return;
    leaders.moves++;
    // The return to the preferred leader counts even if the history ends before the next election.
    const returns = after.leader === after.replicas[0] ? 0 : 1;
    const movesMax = LEADER_MOVES_PER_FAULT_MAX * faultCount();
    if (leaders.moves + returns <= movesMax) return;
    sim.fail(
      `expected the leader of ${name} to move at most ${movesMax} times, including its return, ` +
        `but its leaders were ${leaders.ids.join(", ")}`,
    );
  });
}

/** No available broker may leave an ISR, or lose a leadership except to the preferred leader. */
export function forbidEarlyActions(cluster: WatchedCluster): void {
  const { sim, watcher } = cluster;
  cluster.onLogLine(LEADERSHIP_MOVED, (line) => sim.fail(`expected no early move: ${line}`));
  watcher.changeListeners.push((change) => {
    const { before, after, unavailable } = change;
    if (evictedBy(change).length > 0) {
      sim.fail(`expected no early shrink, but ${describeChange(change)}`);
    }
    const wasAvailable = before.isr.includes(before.leader) && !unavailable.includes(before.leader);
    if (wasAvailable && after.leader !== before.leader && after.leader !== after.replicas[0]) {
      sim.fail(`expected no early move, but ${describeChange(change)}`);
    }
  });
}

/** Neither the controller's log nor a node's `/health` may call a broker slow. */
export function forbidNaming(cluster: WatchedCluster): void {
  const fail = (report: string) => cluster.sim.fail(`expected no slow broker, but ${report}`);
  cluster.onLogLine(SLOW_BROKER_DETECTED, (line) => fail(`the controller logged ${line}`));
  cluster.every(HEALTH_CHECK_INTERVAL_MS, () => {
    for (const { nodeId, text } of slowBrokerReports(cluster)) {
      fail(`node ${nodeId} reports: ${text}`);
    }
  });
}

/** Waits until no node's `/health` calls a broker slow. */
export async function untilNoneIsNamed(cluster: WatchedCluster, deadlineMs: number): Promise<void> {
  const { sim } = cluster;
  for (;;) {
    const report = slowBrokerReports(cluster).at(0);
    if (report === undefined) return;
    if (sim.nowMs > deadlineMs) {
      throw new InvariantViolationError(
        `expected the slow broker to return, but node ${report.nodeId} reports: ${report.text}`,
      );
    }
    await sim.sleep(HEALTH_CHECK_INTERVAL_MS);
  }
}

/** Only a faulty broker may be fenced, or bypassed as unresponsive. */
export function forbidFencing(
  cluster: WatchedCluster,
  isFaulty: (id: number) => boolean = () => false,
): void {
  const { sim, watcher } = cluster;
  cluster.onLogLine(BROKER_BYPASSED, (line) => {
    const id = Number(/"broker":(\d+)/.exec(line)![1]);
    if (!isFaulty(id)) sim.fail(`expected no healthy broker to be bypassed, but node ${id} was`);
  });
  watcher.fenceListeners.push((id) => {
    if (!isFaulty(id)) sim.fail(`expected no healthy broker to be fenced, but node ${id} was`);
  });
}

export interface SlowBrokerReport {
  readonly nodeId: number;
  readonly slowId: number;
  readonly text: string;
}

/** Returns the problems in the nodes' `/health` that name a slow broker. */
export function slowBrokerReports({ machines }: WatchedCluster): SlowBrokerReport[] {
  return machines.flatMap(({ id, broker }) =>
    (broker === null ? [] : reportedProblems(broker))
      .filter(({ code }) => code === "followerSlow")
      .map(({ values, problem }) => ({ nodeId: id, slowId: Number(values?.peer), text: problem }))
  );
}
