/** Routes for partition reassignments. */
import { requireNoError } from "../../../../client/cluster.ts";
import { awaitWithTimeout } from "../../../../lib/async/clock.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { AlterPartitionReassignments } from "../../../../protocol/messages/45_alter_partition_reassignments.ts";
import { ListPartitionReassignments } from "../../../../protocol/messages/46_list_partition_reassignments.ts";
import {
  ActivityChangeQuery,
  Reassign,
  Reassigned,
  Reassignments,
  ReassignmentsQuery,
} from "../../api/activity.ts";
import { PAGE_LIMIT } from "../../api/common.ts";
import { listPage } from "../../state/list_page.ts";
import { requireTopic } from "../../state/topics/topic_changes.ts";
import type { ApiContext } from "../context.ts";
import { operation } from "../operation.ts";

const path = "/reassignments";
const tag = "Activity";

/** How long to wait for the active controller. Without a quorum, no controller ever responds. */
const CONTROLLER_MS_MAX = 5_000;

const list = operation({
  method: "get",
  path,
  tag,
  summary: "List ongoing partition reassignments",
  role: "view",
  query: ReassignmentsQuery,
  response: Reassignments,
  async run({ query: { q = "", order = "asc", limit = PAGE_LIMIT, after } }, context) {
    const request = context.cluster.request(ListPartitionReassignments, { topics: null });
    const response = await awaitWithTimeout(context.serviceHost.clock, CONTROLLER_MS_MAX, request);
    if (response === null) {
      throw new KafkaError("REQUEST_TIMED_OUT", "The controller did not respond");
    }
    requireNoError(response.errorCode, response.errorMessage);
    const all = response.topics.flatMap(({ name: topic, partitions }) =>
      partitions.map((each) => ({
        topic,
        partition: each.partitionIndex,
        replicas: [...each.replicas],
        adding: [...each.addingReplicas],
        removing: [...each.removingReplicas],
      }))
    );
    return await listPage(context.serviceHost, all, {
      q,
      order,
      limit,
      after,
      textOf: ({ topic }) => topic,
      valueOf: ({ topic }) => topic,
      nameOf: ({ partition }) => String(partition).padStart(10, "0"),
    });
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
      const response = await context.cluster.request(AlterPartitionReassignments, {
        topics: Array.from(Map.groupBy(requested, ({ topic }) => topic), ([name, ofTopic]) => ({
          name,
          partitions: ofTopic.map(({ partition: partitionIndex, replicas }) => ({
            partitionIndex,
            replicas,
          })),
        })),
      });
      requireNoError(response.errorCode, response.errorMessage);
      for (const each of response.responses.flatMap(({ partitions }) => partitions)) {
        requireNoError(each.errorCode, each.errorMessage);
      }
    }
    return { dryRun, warnings: [], partitions };
  },
});

export const REASSIGNMENT_OPERATIONS = [list, change];
