/** Consumer groups. */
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

const params = z.strictObject({
  group: z.string().min(1).refine(
    (id) => new TextEncoder().encode(id).length <= GROUP_ID_BYTES_MAX,
    {
      error: `The group ID has more than ${GROUP_ID_BYTES_MAX} bytes`,
    },
  ).meta({ description: "The group's id", example: "billing" }),
});

const list = operation({
  method: "get",
  path: "/groups",
  tag,
  summary: "List groups, with how far they are behind",
  role: "view",
  query: GroupsQuery,
  response: Groups,
  run: ({ query: { limit = PAGE_LIMIT, ...query } }, { surface, asker }) =>
    groupsPage(surface, asker, { ...query, limit }),
});

const ofTopic = operation({
  method: "get",
  path: "/topics/{topic}/groups",
  tag: "Topics",
  summary: "The groups that read a topic",
  role: "view",
  params: z.strictObject({ topic: z.string().min(1).max(249).meta({ example: "orders" }) }),
  query: GroupsQuery.omit({ topic: true }),
  response: Groups,
  run({ params, query: { limit = PAGE_LIMIT, ...query } }, context) {
    const { name: topic } = requireTopic(context, params.topic);
    return groupsPage(context.surface, context.asker, { ...query, limit, topic });
  },
});

const read = operation({
  method: "get",
  path,
  tag,
  summary: "A group with its members, its partitions, and why it stands still",
  role: "view",
  params,
  response: GroupDetails,
  run: ({ params: { group } }, context) => groupDetails(context, group),
});

const history = operation({
  method: "get",
  path: `${path}/history`,
  tag,
  summary: "How far a group was behind in the last hour",
  role: "view",
  params,
  response: GroupHistory,
  run: ({ params: { group } }, context) => groupHistory(context, group),
});

const set = operation({
  method: "post",
  path: `${path}/offsets`,
  tag,
  summary: "Set where a group without members goes on",
  description:
    "A dry run refuses what would be refused, and tells the very offsets that are then " +
    "committed. What stands later wins where several targets name a partition.",
  role: "write",
  params,
  query: GroupChangeQuery,
  body: SetOffsets,
  response: OffsetsSet,
  run: ({ params: { group }, query: { dryRun = false }, body: { targets } }, context) =>
    setOffsets(context, group, targets, dryRun),
});

const forget = operation({
  method: "delete",
  path: `${path}/offsets`,
  tag,
  summary: "Have a group forget its offsets in a topic",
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
  summary: "Delete a group without members",
  role: "admin",
  params,
  query: GroupChangeQuery,
  response: GroupDeleted,
  run: ({ params: { group }, query: { dryRun = false } }, context) =>
    removeGroup(context, group, dryRun),
});

export const GROUP_OPERATIONS = [list, ofTopic, read, history, set, forget, remove];
