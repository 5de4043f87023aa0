/** Derives a node's problems from its health facts. */
import { sumOf } from "../../lib/collections/sum.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { NO_LEADER } from "../../cluster/image/metadata_image.ts";
import { clockProblems } from "./clock_health.ts";
import { colocationProblems } from "./placement/colocation.ts";
import { faultToleranceProblems } from "./placement/fault_tolerance.ts";
import { diskProblems } from "./disk_health.ts";
import { connectProblems } from "./connect_health.ts";
import { healthInput, type NodeHealthInput } from "./health_input.ts";
import { memoryProblems } from "./memory_monitor.ts";
import { completeProblem, type Occurrence, type Problem } from "../../protocol/problems/problem.ts";
import { budgetProblems } from "./budget_monitor.ts";
import { metadataProblems } from "./metadata_health.ts";
import { migrationProblems } from "./migration_health.ts";
import type { NodeView } from "./node_view.ts";
import { describePeerProblem } from "./peer_problems.ts";
import { fullCopyProblems, lostStartProblems, repairProblems } from "./repair_health.ts";
import { runtimeProblems } from "./runtime_health.ts";
import { tieringProblems } from "./tiering_health.ts";
import { transactionProblems } from "./transaction_health.ts";

/** A disk with less than this fraction free is reported as almost full. */
const FREE_RATIO_MIN = 0.1;

/** The event loop is overloaded if the 99th percentile of the timer delay exceeds this. */
const DELAY_MS_MAX = 200;

export function findHealthProblems(facts: NodeHealthInput): Problem[] {
  return [
    ...readinessProblems(facts),
    ...metadataProblems(facts.metadata),
    ...repairProblems(facts.repairs),
    ...lostStartProblems(facts.repairs),
    ...fullCopyProblems(facts.fullCopies),
    ...diskProblems(facts.disks),
    ...storageProblems(facts),
    ...credentialProblems(facts),
    ...transactionProblems(facts.transactions),
    ...clockProblems(facts.clock),
    ...facts.tieredStorage === null ? [] : tieringProblems(facts.tieredStorage),
    ...facts.internalTopics,
    ...facts.peers.map(describePeerProblem),
    ...controllerProblems(facts),
    ...partitionProblems(facts),
    ...colocationProblems(facts.colocated),
    ...faultToleranceProblems(facts.faultTolerance),
    ...migrationProblems(facts.migration),
    ...deadLetterProblems(facts),
    ...facts.connect === null ? [] : connectProblems(facts.connect),
    ...memoryProblems(facts.memory),
    ...shortageProblems(facts),
    ...budgetProblems(facts.budgets),
    ...runtimeProblems(facts.opIdGuardFailure),
    ...loadProblems(facts),
  ].map(completeProblem);
}

export function* mirrorProblems(view: NodeView, showsNames: boolean): Steps<Problem[]> {
  const mirror = view.mirror();
  return mirror === null ? [] : (yield* mirror.problems(showsNames)).map(completeProblem);
}

/** The report `problems`, which `cluster status` and the console read. */
export function* problemsReport(view: NodeView): Steps<Problem[]> {
  return [...findHealthProblems(yield* healthInput(view)), ...yield* mirrorProblems(view, true)];
}

function shortageProblems({ memoryShortage: problem }: NodeHealthInput): Occurrence[] {
  return problem === null ? [] : [{ code: "memoryLimitReached", problem }];
}

function credentialProblems({ reloadFailures }: NodeHealthInput): Occurrence[] {
  return reloadFailures.map(({ credential, reason, remedy }) => ({
    code: "credentialReloadFailed",
    problem: `Failed to reload ${credential}, so the node keeps the old version. Cause: ${reason}`,
    remedy,
  }));
}

function* readinessProblems({ toRecover, notReadyBecause }: NodeHealthInput): Iterable<Occurrence> {
  if (toRecover.length > 0) {
    const bytes = sumOf(toRecover, (left) => left.bytes);
    yield {
      code: "recovering",
      problem: `Logs are being recovered after an unclean shutdown: ${bytes} bytes remaining.`,
    };
  } else if (notReadyBecause !== null) {
    yield {
      code: "notServing",
      problem: `The node is not serving clients: ${notReadyBecause}.`,
    };
  }
}

function* storageProblems(
  { directories, disks, missingKeys }: NodeHealthInput,
): Iterable<Occurrence> {
  for (const { path, isOffline, cause, freeBytes, sizeBytes } of directories) {
    const isFull = disks.some((disk) => disk.path === path && disk.isFull);
    if (isOffline) {
      yield {
        code: "directoryOffline",
        problem: `Log directory ${path} is offline: ${cause}`,
      };
    } else if (!isFull && freeBytes !== null && freeBytes < sizeBytes! * FREE_RATIO_MIN) {
      yield {
        code: "diskFull",
        problem: `The disk of ${path} is almost full: ${freeBytes} bytes free.`,
      };
    }
  }
  for (const key of missingKeys) {
    yield {
      code: "keyMissing",
      problem: `Records are encrypted with the key ${key}, which this node does not have.`,
    };
  }
}

function* controllerProblems({ controller, state }: NodeHealthInput): Iterable<Occurrence> {
  if (controller.id === NO_LEADER && state === "running") yield { code: "noController" };
}

function* partitionProblems({ partitions, state }: NodeHealthInput): Iterable<Occurrence> {
  const { leaderless, offlineHere, underMinIsr, underReplicated } = partitions;
  if (offlineHere > 0) {
    yield {
      code: "replicasUnusable",
      problem: `${pluralize(offlineHere, "replica is", "replicas are")} offline on this node.`,
    };
  }
  if (leaderless > 0 && state === "running") {
    yield {
      code: "withoutLeader",
      values: { partitions: leaderless },
      problem: `${pluralize(leaderless, "partition has", "partitions have")} no leader.`,
    };
  }
  if (underMinIsr > 0) {
    yield {
      code: "underMinIsr",
      values: { partitions: underMinIsr },
      problem: `${pluralize(underMinIsr, "partition has", "partitions have")} fewer in-sync ` +
        "replicas than min.insync.replicas.",
    };
  } else if (underReplicated > 0) {
    yield {
      code: "underReplicated",
      values: { partitions: underReplicated },
      problem: `${pluralize(underReplicated, "partition is", "partitions are")} under-replicated.`,
    };
  }
}

function* deadLetterProblems({ deadLetters }: NodeHealthInput): Iterable<Occurrence> {
  if (deadLetters === null) return;
  const { blockedPartitions: partitions, cause } = deadLetters;
  yield {
    code: "deadLettersBlocked",
    values: { partitions },
    problem: `Dead letters of ${
      pluralize(partitions, "share-partition")
    } cannot be written. Cause: ${cause}`,
  };
}

function* loadProblems({ eventLoopDelayMs, disks }: NodeHealthInput): Iterable<Occurrence> {
  // A disk that has blocked the event loop explains the delay.
  if (eventLoopDelayMs > DELAY_MS_MAX && disks.every(({ blockedMs }) => blockedMs === null)) {
    yield {
      code: "overloaded",
      problem: `The event loop is overloaded: its p99 delay is ${Math.round(eventLoopDelayMs)} ms.`,
    };
  }
}
