/** Which nodes have which partitions. */
import { requireNoError } from "../../../../client/cluster.ts";
import { atMost } from "../../../../lib/async/clock.ts";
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

/** How long to wait for the active controller, in milliseconds. Without a quorum there is none. */
const CONTROLLER_MS_MAX = 5_000;

const list = operation({
  method: "get",
  path,
  tag,
  summary: "Partitions that move to other nodes",
  role: "view",
  query: ReassignmentsQuery,
  response: Reassignments,
  async run({ query: { q = "", order = "asc", limit = PAGE_LIMIT, after } }, context) {
    const request = context.cluster.ask(ListPartitionReassignments, { topics: null });
    const answer = await atMost(context.surface.clock, CONTROLLER_MS_MAX, request);
    if (answer === null) {
      throw new KafkaError("REQUEST_TIMED_OUT", "The controller did not respond");
    }
    requireNoError(answer.errorCode, answer.errorMessage);
    const all = answer.topics.flatMap(({ name: topic, partitions }) =>
      partitions.map((each) => ({
        topic,
        partition: each.partitionIndex,
        replicas: [...each.replicas],
        adding: [...each.addingReplicas],
        removing: [...each.removingReplicas],
      }))
    );
    return await listPage(context.surface, all, {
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

type Wanted = Reassign["partitions"][number];

/** What changes, checked as far as that can be told here. Throws `KafkaError`. */
async function planned(wanted: readonly Wanted[], context: ApiContext) {
  const ids = new Set((await context.cluster.nodes()).map(({ id }) => id));
  return wanted.map(({ topic, partition, replicas }) => {
    const known = requireTopic(context, topic).partitions[partition];
    if (known === undefined) {
      throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", `${topic} has no partition ${partition}`);
    }
    const unknown = replicas?.find((id) => !ids.has(id));
    if (unknown !== undefined || new Set(replicas).size !== (replicas ?? []).length) {
      throw new KafkaError(
        "INVALID_REPLICA_ASSIGNMENT",
        unknown === undefined
          ? `${topic}-${partition} names a node twice`
          : `There is no node ${unknown} that runs; there are ${[...ids].join(", ")}`,
      );
    }
    // What is given up goes back to the replicas that were there before.
    const after = replicas ?? known.replicas.filter((id) => !known.addingReplicas.includes(id));
    return { topic, partition, before: [...known.replicas], after: [...after] };
  });
}

const change = operation({
  method: "post",
  path,
  tag,
  summary: "Move partitions to other nodes, or give that up",
  role: "admin",
  query: ActivityChangeQuery,
  body: Reassign,
  response: Reassigned,
  async run({ query: { dryRun = false }, body: { partitions: wanted } }, context) {
    const partitions = await planned(wanted, context);
    if (!dryRun) {
      const answer = await context.cluster.ask(AlterPartitionReassignments, {
        topics: Array.from(Map.groupBy(wanted, ({ topic }) => topic), ([name, own]) => ({
          name,
          partitions: own.map(({ partition: partitionIndex, replicas }) => ({
            partitionIndex,
            replicas,
          })),
        })),
      });
      requireNoError(answer.errorCode, answer.errorMessage);
      for (const each of answer.responses.flatMap(({ partitions }) => partitions)) {
        requireNoError(each.errorCode, each.errorMessage);
      }
    }
    return { dryRun, warnings: [], partitions };
  },
});

export const REASSIGNMENT_OPERATIONS = [list, change];
