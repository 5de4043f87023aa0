/** Routes that preview and start a drain, a rebalance or a preferred leader election. */
import {
  canRecord,
  electLeaders,
  startPlan,
} from "../../../../client/admin/reassignment/execute.ts";
import { NOTICES, type PlanNotice } from "../../../../client/admin/reassignment/notices.ts";
import {
  changesLeader,
  durationMsMin,
  type Goal,
  type Plan,
} from "../../../../client/admin/reassignment/plan.ts";
import { planId, readPlan } from "../../../../client/admin/reassignment/read_plan.ts";
import type { ClusterClient } from "../../../../client/cluster.ts";
import { ActivityChangeQuery } from "../../api/activity.ts";
import type { Notice } from "../../api/common.ts";
import {
  DrainBroker,
  ElectPreferredLeaders,
  LISTED_PARTITIONS_MAX,
  ReassignmentPlan,
  RebalanceBrokers,
} from "../../api/reassignments.ts";
import { operation } from "../operation.ts";
import { ConsoleError } from "../console_error.ts";

const sentence = (clause: string) => `${clause[0].toUpperCase()}${clause.slice(1)}.`;

export function toNotice({ code, message, remedy, values }: PlanNotice): Notice {
  return { code, message: sentence(message), remedy: remedy && sentence(remedy), values };
}

function impossibleProblem(reason: PlanNotice): ConsoleError {
  const { code, message, remedy } = toNotice(reason);
  const text = remedy === null ? message : `${message} ${remedy}`;
  switch (code) {
    case "brokerNotFound":
      return new ConsoleError(404, "BROKER_ID_NOT_REGISTERED", text, "broker");
    case "hiddenTopics":
      return new ConsoleError(403, "TOPIC_AUTHORIZATION_FAILED", text);
    case "reassignmentsInProgress":
      return new ConsoleError(409, "REASSIGNMENT_IN_PROGRESS", text);
    default:
      return new ConsoleError(409, "INVALID_REPLICATION_FACTOR", text);
  }
}

/** Returns the warnings that only the execution, or its dry run, can give. */
async function execute(
  cluster: ClusterClient,
  plan: Plan,
  throttle: number | null,
  dryRun: boolean,
): Promise<PlanNotice[]> {
  const isRecorded = await (dryRun ? canRecord : startPlan)(cluster, plan, throttle);
  if (plan.partitionsMoved === 0) return dryRun ? [] : (await electLeaders(cluster, plan)).warnings;
  return isRecorded ? [] : [NOTICES.operationNotRecorded()];
}

async function runPlan(
  cluster: ClusterClient,
  goal: Goal,
  body: RebalanceBrokers,
  dryRun: boolean,
): Promise<ReassignmentPlan> {
  if (!dryRun && body.planId === undefined) {
    const message =
      "planId: Required. Send this request with ?dryRun=true to get the plan and its ID.";
    throw new ConsoleError(400, "INVALID_REQUEST", message, "planId");
  }
  const plan = await readPlan(cluster, goal);
  const { impossible, changes } = plan;
  if (!dryRun && impossible !== null) throw impossibleProblem(impossible);
  const id = impossible === null ? await planId(plan) : null;
  if (!dryRun && id !== body.planId) {
    const message =
      "The cluster has changed since the preview, so nothing was started. Preview the plan again.";
    throw new ConsoleError(409, "INVALID_REQUEST", message, "planId");
  }
  const throttle = body.throttleBytesPerSecond ?? null;
  const warnings = [...plan.warnings, ...await execute(cluster, plan, throttle, dryRun)];
  return {
    dryRun,
    warnings: warnings.map(toNotice),
    planId: id,
    impossible: impossible && toNotice(impossible),
    partitionsMoved: plan.partitionsMoved,
    partitionsChanged: changes.length,
    newReplicas: plan.newReplicas,
    leaderChanges: changes.filter(changesLeader).length,
    bytesToCopy: plan.bytesToCopy,
    durationMsMin: durationMsMin(plan, throttle),
    brokers: [...plan.brokers],
    partitions: changes.slice(0, LISTED_PARTITIONS_MAX),
  };
}

const common = {
  method: "post",
  tag: "Activity",
  role: "admin",
  query: ActivityChangeQuery,
  response: ReassignmentPlan,
} as const;

const drain = operation({
  ...common,
  path: "/reassignments/drain",
  summary: "Start moving all replicas off a broker",
  body: DrainBroker,
  run: ({ query: { dryRun = false }, body }, { cluster }) =>
    runPlan(cluster, { kind: "drain", broker: body.broker }, body, dryRun),
});

const rebalance = operation({
  ...common,
  path: "/reassignments/rebalance",
  summary: "Start balancing replicas and leaders across brokers",
  body: RebalanceBrokers,
  run: ({ query: { dryRun = false }, body }, { cluster }) =>
    runPlan(cluster, { kind: "rebalance" }, body, dryRun),
});

const elect = operation({
  ...common,
  path: "/reassignments/elect-leaders",
  summary: "Move leadership back to the preferred replicas",
  body: ElectPreferredLeaders,
  run: ({ query: { dryRun = false }, body }, { cluster }) =>
    runPlan(cluster, { kind: "election" }, body, dryRun),
});

export const PLAN_OPERATIONS = [drain, rebalance, elect];
