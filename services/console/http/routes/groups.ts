/** Routes for consumer groups, share groups and streams groups. */
import { z } from "zod";
import { PAGE_LIMIT } from "../../api/common.ts";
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
import { deleteOffsets, removeGroup, setOffsets } from "../../state/groups/group_changes.ts";
import { groupDetails } from "../../state/groups/group_details.ts";
import { groupsPage } from "../../state/groups/group_rows.ts";
import { groupHistory } from "../../state/groups/lag_history.ts";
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

export const GROUP_OPERATIONS = [list, listByTopic, read, history, set, removeOffsets, remove];
