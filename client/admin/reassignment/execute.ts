/** Starts, throttles and cancels reassignments, and elects preferred leaders. */
import { chunks } from "../../../lib/collections/chunks.ts";
import { ErrorCode, errorMessage, errorName, KafkaError } from "../../../protocol/errors.ts";
import { AlterPartitionReassignments } from "../../../protocol/messages/45_alter_partition_reassignments.ts";
import { ifAvailable } from "../../availability.ts";
import { type ClusterClient, isRetriableError, requireNoError } from "../../cluster.ts";
import { requestElections } from "../elections.ts";
import { sumIfKnown } from "./disks.ts";
import {
  byTopic,
  listReassignments,
  type OngoingReassignment,
  type PartitionId,
  partitionLabel,
} from "./layout.ts";
import { NOTICES, type PartitionFailure, type PlanNotice } from "./notices.ts";
import {
  NO_OPERATION,
  operationConfigsProblem,
  readOperationConfigs,
  type RecordedOperation,
  writeOperationConfigs,
} from "./operation_configs.ts";
import { changesLeader, changesReplicas, type Plan } from "./plan.ts";
import { readPartitionProgress } from "./progress.ts";

const TIMEOUT_MS = 30_000;

/** The controller's limit on records per request. A plan of up to this size starts atomically. */
const PARTITIONS_PER_REQUEST = 10_000;

const PREFERRED_ELECTION = 0;

/** Null cancels the reassignment. */
type Target = PartitionId & { readonly replicas: number[] | null };

type Failure = PartitionFailure & { readonly code: number };

/** Returns the partitions that failed. */
export async function alterReassignments(
  cluster: ClusterClient,
  targets: readonly Target[],
  allowReplicationFactorChange = true,
): Promise<Failure[]> {
  const failures: Failure[] = [];
  for (const chunk of chunks(targets, PARTITIONS_PER_REQUEST)) {
    const response = await cluster.request(AlterPartitionReassignments, {
      timeoutMs: TIMEOUT_MS,
      allowReplicationFactorChange,
      topics: byTopic(chunk).map(([name, ofTopic]) => ({
        name,
        partitions: ofTopic.map(({ partition, replicas }) => ({
          partitionIndex: partition,
          replicas,
        })),
      })),
    });
    requireNoError(response.errorCode, response.errorMessage);
    for (const { name: topic, partitions } of response.responses) {
      for (const { partitionIndex: partition, errorCode: code, errorMessage: text } of partitions) {
        if (code !== ErrorCode.NONE) {
          failures.push({ topic, partition, code, error: text || errorMessage(code) });
        }
      }
    }
  }
  return failures;
}

/** Throws if a reassignment is rejected, unless its topic has been deleted. */
async function submit(cluster: ClusterClient, { goal, changes }: Plan): Promise<void> {
  const targets = changes.filter(changesReplicas).map((each) => ({
    ...each,
    replicas: each.after,
  }));
  // If the plan was built from stale metadata, this keeps it from changing a replication factor.
  const mayGrow = goal.kind === "rebalance" && goal.replicationFactor !== undefined;
  const results = await alterReassignments(cluster, targets, mayGrow).catch((error) => {
    // Kafka has this check since 4.1.
    if (!(error instanceof KafkaError && error.errorName === "UNSUPPORTED_VERSION")) throw error;
    return alterReassignments(cluster, targets);
  });
  const failures = results.filter(({ code }) => code !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  if (failures.length === 0) return;
  const [first] = failures;
  const rest = failures.length < targets.length ? " The other reassignments have started." : "";
  throw new KafkaError(
    errorName(first.code),
    `Failed to reassign ${failures.length} of ${targets.length} partitions, such as ` +
      `${partitionLabel(first)} (${first.error}).${rest}`,
  );
}

/**
 * Returns whether the controller can finish the plan without this client. Throws `KafkaError` if
 * the plan needs a throttle that cannot be set. Changes nothing.
 */
export async function canRecord(
  cluster: ClusterClient,
  plan: Plan,
  throttleBytesPerSecond: number | null,
): Promise<boolean> {
  if (plan.partitionsMoved === 0) return false;
  const problem = await operationConfigsProblem(cluster);
  if (problem !== null && throttleBytesPerSecond !== null) throw problem;
  return problem === null;
}

export function operationOf(plan: Plan, startedAt: number): RecordedOperation | null {
  const { goal, partitionsMoved: partitions, bytesToCopy: bytes } = plan;
  if (goal.kind === "election") return null;
  const broker = goal.kind === "drain" ? goal.broker : null;
  return { kind: goal.kind, broker, startedAt, partitions, bytes };
}

/**
 * Starts the reassignments of a plan, and does not wait for them. Returns whether the operation was
 * recorded, in which case the controller elects the leaders and removes the throttle.
 */
export async function startPlan(
  cluster: ClusterClient,
  plan: Plan,
  throttleBytesPerSecond: number | null,
): Promise<boolean> {
  if (plan.goal.kind === "election") return false;
  if (!await canRecord(cluster, plan, throttleBytesPerSecond)) {
    await submit(cluster, plan);
    return false;
  }
  const configs = { operation: operationOf(plan, cluster.clock.now()), throttleBytesPerSecond };
  await writeOperationConfigs(cluster, configs);
  await submit(cluster, plan).catch(async (error) => {
    // Otherwise the controller would elect leaders for an operation that never started.
    if (!isRetriableError(error)) await ifAvailable(clearFinishedOperation(cluster));
    throw error;
  });
  // If the previous step was slow, the controller has already deleted the configs as leftovers.
  await cluster.withRetries(() => writeOperationConfigs(cluster, configs)).catch((error) => {
    if (!isRetriableError(error)) throw error;
    const message =
      `The reassignments have started, but their throttle is unconfirmed: ${error.message}`;
    throw new KafkaError("REQUEST_TIMED_OUT", message);
  });
  return true;
}

export interface Elections {
  readonly elected: number;
  readonly warnings: PlanNotice[];
}

/** Runs the plan's preferred leader elections. Its new replicas must be in the ISR by now. */
export async function electLeaders(
  cluster: ClusterClient,
  { changes }: Pick<Plan, "changes">,
): Promise<Elections> {
  const candidates = changes.filter((each) =>
    changesLeader(each) && each.leaderAfter === each.after[0]
  );
  const { elected, failures } = await requestElections(cluster, candidates, {
    electionType: PREFERRED_ELECTION,
    timeoutMs: TIMEOUT_MS,
    partitionsPerRequest: PARTITIONS_PER_REQUEST,
  });
  return { elected, warnings: failures.length === 0 ? [] : [NOTICES.electionsFailed(failures)] };
}

/** Deletes the recorded operation and its throttle if no reassignment is left, ahead of the controller. */
export async function clearFinishedOperation(cluster: ClusterClient): Promise<void> {
  if ((await listReassignments(cluster)).length === 0) {
    await writeOperationConfigs(cluster, NO_OPERATION);
  }
}

/** Sets or lifts the throttle of the reassignments in progress. Returns the previous one. */
export async function setThrottle(
  cluster: ClusterClient,
  throttleBytesPerSecond: number | null,
  isDryRun: boolean,
): Promise<number | null> {
  if (throttleBytesPerSecond !== null && (await listReassignments(cluster)).length === 0) {
    throw new KafkaError(
      "NO_REASSIGNMENT_IN_PROGRESS",
      "No reassignment is in progress. Pass the throttle when you start a drain or a rebalance",
    );
  }
  const problem = await operationConfigsProblem(cluster);
  if (problem !== null) throw problem;
  const before = await readOperationConfigs(cluster);
  if (!isDryRun) await writeOperationConfigs(cluster, { throttleBytesPerSecond });
  return before?.throttleBytesPerSecond ?? null;
}

export interface Cancellation {
  readonly partitions: (PartitionId & { readonly before: number[]; readonly after: number[] })[];
  readonly warnings: PlanNotice[];
}

/** Keeps the recorded totals from counting canceled partitions as completed. */
async function shrinkOperation(
  cluster: ClusterClient,
  partitions: number,
  bytes: number | null,
): Promise<void> {
  const { operation } = await readOperationConfigs(cluster) ?? NO_OPERATION;
  if (operation === null) return;
  const left = bytes === null || operation.bytes === null
    ? null
    : Math.max(0, operation.bytes - bytes);
  const isEmpty = (await listReassignments(cluster)).length === 0;
  const shrunk = {
    ...operation,
    partitions: Math.max(0, operation.partitions - partitions),
    bytes: left,
  };
  try {
    await writeOperationConfigs(cluster, isEmpty ? NO_OPERATION : { operation: shrunk });
  } catch (error) {
    // Canceling requires only Alter, and the controller deletes the configs in any case.
    if (!(error instanceof KafkaError && error.errorName === "CLUSTER_AUTHORIZATION_FAILED")) {
      throw error;
    }
  }
}

/** Reverts the partitions to their original replicas. Those that complete first are not reported. */
export async function cancelReassignments(
  cluster: ClusterClient,
  selected: readonly OngoingReassignment[],
  isDryRun: boolean,
): Promise<Cancellation> {
  const reverted = selected.map(({ topic, partition, replicas, adding }) => (
    { topic, partition, before: replicas, after: replicas.filter((id) => !adding.includes(id)) }
  ));
  if (isDryRun || selected.length === 0) return { partitions: reverted, warnings: [] };
  const progress = await readPartitionProgress(cluster, selected);
  const results = await alterReassignments(
    cluster,
    selected.map((each) => ({ ...each, replicas: null })),
  );
  const failed = new Set(results.map(partitionLabel));
  const isCanceled = (each: PartitionId) => !failed.has(partitionLabel(each));
  const sizes = progress.filter(isCanceled).map(({ bytesTotal }) => bytesTotal);
  if (sizes.length > 0) {
    await cluster.withRetries(() => shrinkOperation(cluster, sizes.length, sumIfKnown(sizes)));
  }
  const failures = results.filter(({ code }) => code !== ErrorCode.NO_REASSIGNMENT_IN_PROGRESS);
  return {
    partitions: reverted.filter(isCanceled),
    warnings: failures.length === 0 ? [] : [NOTICES.cancelFailed(failures)],
  };
}
