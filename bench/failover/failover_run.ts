/** Applies the steps to one cluster, and waits after each until the cluster has settled. */
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { addTopics, type NewTopic } from "../../tests/support/topics.ts";
import { activeControllerOf, findProblem, viewOf } from "../faults/cluster_state.ts";
import type { FaultyCluster } from "../faults/faulty_cluster.ts";
import type { FaultyNode } from "../faults/faulty_node.ts";
import type { PacedLoad } from "../faults/paced_load.ts";
import { describeWrites } from "../faults/progress.ts";
import type { Role } from "../faults/schedule.ts";
import { namesOf, NODE_IDS } from "../faults/topics.ts";
import type { Period } from "../faults/write_log.ts";
import { LeaderMoves, type QuietTimes } from "./leader_moves.ts";
import { CORES_PER_NODE, STEPS, WORKLOAD } from "./steps.ts";

/** The minute also lets a controller's backoff expire, which could hide the cost of the next fault. */
export const QUIET_TIMES: QuietTimes = { afterMoveMs: 60_000, withoutMoveMs: 30_000 };
/** Listing all partitions takes CPU time from a node, so only one is queried per interval. */
export const POLL_INTERVAL_MS = 5000;
/** A cluster that is not healthy after this time gets the same time again without the CPU limit. */
export const RECOVERY_MS_MAX = 300_000;
/** A run ends early if the limit had to be lifted this often. */
const LIFTS_MAX = 3;
const PENDING_MS_MAX = 60_000;
const REQUEST_TIMEOUT_MS = 60_000;

export const NO_FAULT = "no fault";

export interface Outcome {
  readonly kind: string;
  /** Null if the step has no fault. */
  readonly role: Role | null;
  /** From the start of the fault until the cluster had settled. */
  readonly period: Period;
  readonly moves: number;
  readonly movesOfOnePartition: number;
  readonly wasLimitLifted: boolean;
}

/** The cluster cannot run the remaining steps. The message is published. */
export class UnstableClusterError extends Error {
  override name = "UnstableClusterError";
}

export class FailoverRun {
  readonly outcomes: Outcome[] = [];
  private readonly topicNames: readonly string[];
  private moves: LeaderMoves;

  /** `scale` shortens the quiet times and the poll interval. */
  constructor(
    private readonly cluster: FaultyCluster,
    private readonly idleTopics: readonly NewTopic[],
    private readonly scale: number,
  ) {
    this.topicNames = [...idleTopics.map(({ name }) => name), ...namesOf(WORKLOAD.topics)];
    this.moves = new LeaderMoves(new Map(), NODE_IDS.length, {
      afterMoveMs: scale * QUIET_TIMES.afterMoveMs,
      withoutMoveMs: scale * QUIET_TIMES.withoutMoveMs,
    });
  }

  /** The busy topics are last, so that a write to them shows that the nodes have created all logs. */
  async createTopics(): Promise<void> {
    const { cluster } = this;
    await cluster.requireStartup(() => findProblem(cluster, []));
    using client = cluster.createClient(REQUEST_TIMEOUT_MS);
    for (const topics of [...this.idleTopics.map((topic) => [topic]), WORKLOAD.topics]) {
      await addTopics(client, topics).catch((error) => {
        // The client repeats a request that has timed out, and the first may have succeeded.
        const exists = error instanceof KafkaError && error.code === ErrorCode.TOPIC_ALREADY_EXISTS;
        if (!exists) throw error;
      });
      await cluster.requireStartup(() => findProblem(cluster, topics.map(({ name }) => name)));
    }
    cluster.log("created the topics");
  }

  /** Throws `UnstableClusterError`, after which `outcomes` has the steps that were completed. */
  async applyAll(kinds: readonly string[], load: PacedLoad): Promise<void> {
    await load.untilWriting();
    await this.requireSettled("creating the topics");
    await this.measure(NO_FAULT, null, load, () => Promise.resolve());
    for (const kind of kinds) {
      const remaining = new Set(this.cluster.nodes);
      for (const wanted of STEPS[kind].roles) {
        const { node, role } = await this.selectNode([...remaining], wanted);
        remaining.delete(node);
        this.cluster.log(`${kind} on node ${node.id} (${role})`);
        await this.measure(kind, role, load, () => STEPS[kind].apply(node));
      }
    }
  }

  private async selectNode(
    candidates: readonly FaultyNode[],
    wanted: Role,
  ): Promise<{ node: FaultyNode; role: Role }> {
    const controllerId = await activeControllerOf(this.cluster);
    if (controllerId === null) throw new UnstableClusterError("it reported no active controller");
    const roleOf = ({ id }: FaultyNode): Role =>
      id === controllerId ? "active controller" : "other node";
    const node = candidates.find((each) => roleOf(each) === wanted) ?? candidates[0];
    return { node, role: roleOf(node) };
  }

  private async measure(
    kind: string,
    role: Role | null,
    load: PacedLoad,
    applyFault: () => Promise<void>,
  ): Promise<void> {
    const { nodes, log } = this.cluster;
    if (this.outcomes.filter(({ wasLimitLifted }) => wasLimitLifted).length >= LIFTS_MAX) {
      throw new UnstableClusterError(`it failed to settle under the CPU limit ${LIFTS_MAX} times`);
    }
    for (const node of nodes) node.limitCpu(CORES_PER_NODE);
    this.moves = this.moves.next();
    const startMs = Date.now();
    await applyFault();
    const problem = await this.untilSettled();
    if (problem !== null) {
      log(`  lifting the CPU limit, because ${problem}`);
      for (const node of nodes) node.liftCpuLimit();
      await this.requireSettled(`the step "${kind}"`);
    }
    const period = { startMs, endMs: Date.now() };
    const { total: moves, mostOfOnePartition: movesOfOnePartition } = this.moves;
    const wasLimitLifted = problem !== null;
    this.outcomes.push({ kind, role, period, moves, movesOfOnePartition, wasLimitLifted });
    log(
      `  ${kind}: settled after ${moves} leader moves, up to ${movesOfOnePartition} per partition`,
    );
    // The next fault must not delay this step's last writes.
    const check = () =>
      Promise.resolve(load.hasPendingWrites(period) ? "writes are pending" : null);
    const pending = await this.cluster.untilResolved(check, PENDING_MS_MAX);
    if (pending !== null) log(`  continuing, although ${pending}`);
    load.requireRunning();
    log(`  ${describeWrites(load, period)}`);
  }

  private async requireSettled(cause: string): Promise<void> {
    const problem = await this.untilSettled();
    if (problem === null) return;
    throw new UnstableClusterError(
      `it did not settle after ${cause}, even without the CPU limit ` +
        `(${this.moves.total} leader moves; ${problem})`,
    );
  }

  /** Returns the last problem after a timeout, or else null. A quiet time may exceed the timeout. */
  private async untilSettled(): Promise<string | null> {
    const { cluster, moves } = this;
    const deadlineMs = Date.now() + RECOVERY_MS_MAX;
    const lastDeadlineMs = deadlineMs + 2 * QUIET_TIMES.afterMoveMs;
    for (let poll = 0;; poll++) {
      await sleep(this.scale * POLL_INTERVAL_MS);
      cluster.restartNodes();
      const node = cluster.nodes[poll % cluster.nodes.length];
      const view = await viewOf(node, this.topicNames, REQUEST_TIMEOUT_MS);
      const before = moves.total;
      const problem = moves.observe(node.id, view, Date.now());
      if (moves.total > before) cluster.log(`  ${moves.total} leader moves so far`);
      if (problem === null || Date.now() >= (moves.isQuiet ? lastDeadlineMs : deadlineMs)) {
        return problem;
      }
    }
  }
}
