/** Routes for consumer groups, share groups and streams groups. */
import { z } from "zod";
import { PAGE_LIMIT, TopicName } from "../../api/common.ts";
import {
  DeleteOffsetsQuery,
  GroupChangeQuery,
  GroupDeleted,
  GroupDetails,
  GroupHistory,
  Groups,
  GroupsQuery,
  OffsetsSet,
  SetOffsets,
} from "../../api/groups.ts";
import { Queue, Queues } from "../../api/queues.ts";
import { Records, RecordsQuery } from "../../api/records.ts";
import { deleteOffsets, removeGroup, setOffsets } from "../../state/groups/group_changes.ts";
import { groupDetails } from "../../state/groups/group_details.ts";
import { groupsPage } from "../../state/groups/group_rows.ts";
import { groupHistory } from "../../state/groups/lag_history.ts";
import { findQueues, jobsPage, queueDetails } from "../../state/groups/queues.ts";
import { requireTopic } from "../../state/topics/topic_changes.ts";
import { operation } from "../operation.ts";

const tag = "Groups";
const path = "/groups/{group}";

/** A Kafka string has at most 32,767 bytes, and error messages quote the ID. */
const GROUP_ID_BYTES_MAX = 32_600;

export const GroupParams = z.strictObject({
  group: z.string().min(1).refine(
    (id) => new TextEncoder().encode(id).length <= GROUP_ID_BYTES_MAX,
    {
      error: `The group ID exceeds ${GROUP_ID_BYTES_MAX} bytes`,
    },
  ).meta({ description: "Group ID", example: "billing" }),
});

const params = GroupParams;

const list = operation({
  method: "get",
  path: "/groups",
  tag,
  summary: "List groups with their lag",
  role: "view",
  query: GroupsQuery,
  response: Groups,
  run: ({ query: { limit = PAGE_LIMIT, ...query } }, { serviceHost, caller }) =>
    groupsPage(serviceHost, caller, { ...query, limit }),
});

const listByTopic = operation({
  method: "get",
  path: "/topics/{topic}/groups",
  tag: "Topics",
  summary: "List the groups that consume a topic",
  role: "view",
  params: z.strictObject({ topic: z.string().min(1).max(249).meta({ example: "orders" }) }),
  query: GroupsQuery.omit({ topic: true }),
  response: Groups,
  run({ params, query: { limit = PAGE_LIMIT, ...query } }, context) {
    const { name: topic } = requireTopic(context, params.topic);
    return groupsPage(context.serviceHost, context.caller, { ...query, limit, topic });
  },
});

const read = operation({
  method: "get",
  path,
  tag,
  summary: "Describe a group's members, offsets and problems",
  role: "view",
  params,
  response: GroupDetails,
  run: ({ params: { group } }, context) => groupDetails(context, group),
});

const history = operation({
  method: "get",
  path: `${path}/history`,
  tag,
  summary: "Get a group's lag over the last hour",
  description: "A share group has no commit history, so it has no samples.",
  role: "view",
  params,
  response: GroupHistory,
  run: ({ params: { group } }, context) => groupHistory(context, group),
});

const set = operation({
  method: "post",
  path: `${path}/offsets`,
  tag,
  summary: "Reset the offsets of an inactive group",
  description:
    "A dry run performs the same validation and returns the exact offsets that would be " +
    "committed. If several targets include a partition, the last one applies.",
  role: "write",
  params,
  query: GroupChangeQuery,
  body: SetOffsets,
  response: OffsetsSet,
  run: ({ params: { group }, query: { dryRun = false }, body }, context) =>
    setOffsets(context, group, body, dryRun),
});

const removeOffsets = operation({
  method: "delete",
  path: `${path}/offsets`,
  tag,
  summary: "Delete a group's offsets for a topic",
  role: "admin",
  params,
  query: DeleteOffsetsQuery,
  response: GroupDeleted,
  run({ params: { group }, query: { dryRun = false, topic, partition: partitions } }, context) {
    return deleteOffsets(context, group, { topic, partitions }, dryRun);
  },
});

const remove = operation({
  method: "delete",
  path,
  tag,
  summary: "Delete an inactive group",
  role: "admin",
  params,
  query: GroupChangeQuery,
  response: GroupDeleted,
  run: ({ params: { group }, query: { dryRun = false } }, context) =>
    removeGroup(context, group, dryRun),
});

const viewed = { method: "get", tag, role: "view" } as const;
const queueParams = params.extend({ topic: TopicName });

const listQueues = operation({
  ...viewed,
  path: "/queues",
  summary: "List up to 100 job queues, starting with those that no worker has joined",
  query: GroupsQuery.pick({ topic: true, q: true }),
  response: Queues,
  run: async ({ query }, context) => ({ items: await findQueues(context, query) }),
});

const countJobs = operation({
  ...viewed,
  path: `${path}/queues/{topic}`,
  summary: "Count a queue's jobs by state",
  params: queueParams,
  response: Queue,
  run: ({ params }, context) => queueDetails(context, params),
});

const listJobs = operation({
  ...viewed,
  path: `${path}/queues/{topic}/{state}`,
  summary: "List a queue's jobs in one state",
  role: "read",
  params: queueParams.extend({ state: z.enum(["waiting", "delayed", "overdue", "dead"]) }),
  query: RecordsQuery.pick({ limit: true, after: true }),
  response: Records,
  run: ({ params, query }, context) => jobsPage(context, params, query),
});

export const GROUP_OPERATIONS = [list, listByTopic, read, history, set, removeOffsets, remove];
export const QUEUE_OPERATIONS = [listQueues, countJobs, listJobs];
