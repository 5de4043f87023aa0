/** Routes for partition reassignments. */
import {
  alterReassignments,
  cancelReassignments,
} from "../../../../client/admin/reassignment/execute.ts";
import {
  listReassignments,
  type PartitionId,
  partitionLabel,
} from "../../../../client/admin/reassignment/layout.ts";
import { NOTICES, partitionList } from "../../../../client/admin/reassignment/notices.ts";
import { ProgressMeter } from "../../../../client/admin/reassignment/progress.ts";
import { requireNoError } from "../../../../client/cluster.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { ServiceHost } from "../../../host.ts";
import {
  ActivityChangeQuery,
  Reassign,
  Reassigned,
  ReassignmentsQuery,
} from "../../api/activity.ts";
import { PAGE_LIMIT } from "../../api/common.ts";
import {
  CancelReassignments,
  LISTED_PARTITIONS_MAX,
  ReassignmentList,
  ReassignmentsCanceled,
} from "../../api/reassignments.ts";
import { listPage } from "../../state/list_page.ts";
import { requireTopic } from "../../state/topics/topic_changes.ts";
import type { ApiContext } from "../context.ts";
import { operation } from "../operation.ts";
import { PLAN_OPERATIONS, toNotice } from "./reassignment_plans.ts";
import { THROTTLE_OPERATIONS } from "./throttles.ts";

const path = "/reassignments";
const tag = "Activity";

const metersByHost = new WeakMap<ServiceHost, ProgressMeter>();

function meterOf(host: ServiceHost): ProgressMeter {
  if (!metersByHost.has(host)) metersByHost.set(host, new ProgressMeter());
  return metersByHost.get(host)!;
}

/** ListPartitionReassignments requires only Describe for the cluster, and names every topic. */
function visibleTo({ serviceHost, caller }: ApiContext): (partition: PartitionId) => boolean {
  const canDescribe = serviceHost.describeFilter(caller, "TOPIC");
  return ({ topic }) => canDescribe(topic);
}

const list = operation({
  method: "get",
  path,
  tag,
  summary: "List ongoing partition reassignments and their progress",
  description: "Lists only the topics that you may describe. The summary counts all partitions.",
  role: "view",
  query: ReassignmentsQuery,
  response: ReassignmentList,
  async run({ query: { q = "", order = "asc", limit = PAGE_LIMIT, after } }, context) {
    const { partitions, summary } = await meterOf(context.serviceHost).read(context.cluster);
    const page = await listPage(context.serviceHost, partitions.filter(visibleTo(context)), {
      q,
      order,
      limit,
      after,
      textOf: ({ topic }) => topic,
      valueOf: ({ topic }) => topic,
      nameOf: ({ partition }) => String(partition).padStart(10, "0"),
    });
    return { ...page, summary };
  },
});

type RequestedReassignment = Reassign["partitions"][number];

/**
 * Validates the reassignments against local metadata and returns the changes. Throws `KafkaError`.
 */
async function planReassignments(requested: readonly RequestedReassignment[], context: ApiContext) {
  const ids = new Set((await context.cluster.nodes()).map(({ id }) => id));
  return requested.map(({ topic, partition, replicas }) => {
    const current = requireTopic(context, topic).partitions[partition];
    if (current === undefined) {
      throw new KafkaError(
        "UNKNOWN_TOPIC_OR_PARTITION",
        `Topic ${topic} has no partition ${partition}`,
      );
    }
    const unknown = replicas?.find((id) => !ids.has(id));
    if (unknown !== undefined || new Set(replicas).size !== (replicas ?? []).length) {
      throw new KafkaError(
        "INVALID_REPLICA_ASSIGNMENT",
        unknown === undefined
          ? `The replica list of ${topic}-${partition} contains a duplicate broker`
          : `Broker ${unknown} is not available; the live brokers are ${[...ids].join(", ")}`,
      );
    }
    // A canceled reassignment reverts to the original replicas.
    const after = replicas ?? current.replicas.filter((id) => !current.addingReplicas.includes(id));
    return { topic, partition, before: [...current.replicas], after: [...after] };
  });
}

const change = operation({
  method: "post",
  path,
  tag,
  summary: "Start or cancel partition reassignments",
  role: "admin",
  query: ActivityChangeQuery,
  body: Reassign,
  response: Reassigned,
  async run({ query: { dryRun = false }, body: { partitions: requested } }, context) {
    const partitions = await planReassignments(requested, context);
    if (!dryRun) {
      const [failed] = await alterReassignments(context.cluster, requested);
      if (failed !== undefined) requireNoError(failed.code, failed.error);
    }
    return { dryRun, warnings: [], partitions };
  },
});

const cancel = operation({
  method: "post",
  path: `${path}/cancel`,
  tag,
  summary: "Cancel some or all partition reassignments",
  description: "Cancels only the reassignments of topics that you may describe.",
  role: "admin",
  query: ActivityChangeQuery,
  body: CancelReassignments,
  response: ReassignmentsCanceled,
  async run({ query: { dryRun = false }, body: { partitions: requested } }, context) {
    const { cluster } = context;
    const isVisible = visibleTo(context);
    const all = await listReassignments(cluster);
    const ongoing = all.filter(isVisible);
    const labels = new Set((requested ?? ongoing).map(partitionLabel));
    const selected = ongoing.filter((each) => labels.has(partitionLabel(each)));
    if (requested !== undefined && selected.length === 0) {
      throw new KafkaError(
        "NO_REASSIGNMENT_IN_PROGRESS",
        `No reassignment is in progress for ${partitionList(requested)}`,
      );
    }
    const { partitions, warnings } = await cancelReassignments(cluster, selected, dryRun);
    const hidden = new Set(all.filter((each) => !isVisible(each)).map(({ topic }) => topic));
    const skipped = requested === undefined && hidden.size > 0
      ? [NOTICES.hiddenTopics(hidden.size)]
      : [];
    return {
      dryRun,
      warnings: [...warnings, ...skipped].map(toNotice),
      canceled: partitions.length,
      partitions: partitions.slice(0, LISTED_PARTITIONS_MAX),
    };
  },
});

export const REASSIGNMENT_OPERATIONS = [
  list,
  change,
  cancel,
  ...PLAN_OPERATIONS,
  ...THROTTLE_OPERATIONS,
];
