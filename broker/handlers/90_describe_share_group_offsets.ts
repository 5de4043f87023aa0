/**
 * API 90, DescribeShareGroupOffsets: returns the start offsets of share-partitions and their lag
 * (KIP-932, KIP-1226).
 */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import { mapInSteps, type Steps } from "../../lib/async/steps.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { codeOf, ErrorCode } from "../../protocol/errors.ts";
import {
  DescribeShareGroupOffsets,
  type DescribeShareGroupOffsetsRequest,
  type DescribeShareGroupOffsetsResponse,
} from "../../protocol/messages/90_describe_share_group_offsets.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSteps, mapAsyncInSteps } from "../dispatch/incremental.ts";
import { ResourceCounter } from "./shared/repeated_resources.ts";
import { errorFields, requireShareGroups } from "./shared/share_group_errors.ts";
import {
  type OffsetLookup,
  type PartitionOffsets,
  readShareOffsets,
} from "./shared/share_group_offsets.ts";

const LAG_VERSION = 1;

type RequestedGroup = DescribeShareGroupOffsetsRequest["groups"][number];
type DescribedGroup = NonNullable<DescribeShareGroupOffsetsResponse["groups"]>[number];
type DescribedTopic = NonNullable<DescribedGroup["topics"]>[number];

function* checkRepeats({ groups }: DescribeShareGroupOffsetsRequest): Steps<void> {
  const counter = new ResourceCounter();
  for (const { groupId, topics } of groups) {
    yield;
    if (topics === null) counter.add(groupId);
    for (const { topicName, partitions } of topics ?? []) {
      yield;
      yield* counter.child(groupId).child(topicName).addAll(partitions);
    }
  }
}

/** Replaces null topics with the group's initialized partitions, which only its coordinator knows. */
async function resolve(
  group: RequestedGroup,
  { services }: RequestContext,
): Promise<RequestedGroup | { groupId: string; errorCode: number }> {
  const { groupId } = group;
  if (group.topics !== null) return group;
  try {
    const initialized = await services.groups.read(
      groupId,
      ({ share }) => share.initializedPartitions(groupId),
    );
    const topics = [...initialized]
      .filter(([topicId]) => services.image.topicsById.has(topicId))
      .map(([, { name, partitions }]) => ({ topicName: name, partitions: [...partitions] }));
    return { groupId, topics };
  } catch (error) {
    return { groupId, ...errorFields(codeOf(error)) };
  }
}

/** Builds a response without offsets, and adds a lookup for each partition that exists. */
function* prepare(
  { groupId, topics }: RequestedGroup,
  image: MetadataImage,
  lookups: OffsetLookup[],
): Steps<DescribedGroup> {
  const known: DescribedTopic[] = [];
  const unknown: DescribedTopic[] = [];
  for (const { topicName, partitions: indexes } of topics ?? []) {
    const topic = image.topicsByName.get(topicName);
    if (topic !== undefined && groupId === "") {
      return { groupId, ...errorFields(ErrorCode.INVALID_GROUP_ID) };
    }
    const topicId = topic?.id ?? ZERO_UUID;
    const partitions = yield* mapInSteps(indexes, (partition) => {
      const result: PartitionOffsets = { partitionIndex: partition, startOffset: -1, lag: -1 };
      if (topic?.partitions[partition] !== undefined) {
        lookups.push({ key: { groupId, topicId, partition }, topicName, result });
      }
      return result;
    });
    (topic === undefined ? unknown : known).push({ topicName, topicId, partitions });
    yield;
  }
  return { groupId, topics: known.concat(unknown) };
}

export const describeShareGroupOffsets = apiHandler({
  api: DescribeShareGroupOffsets,
  async handle(request, context) {
    requireShareGroups(context);
    await inSteps(context, checkRepeats(request));
    const resolved = await mapAsyncInSteps(context, request.groups, (g) => resolve(g, context));
    const lookups: OffsetLookup[] = [];
    const groups: DescribedGroup[] = [];
    await inSteps(
      context,
      function* (): Steps<void> {
        const { image } = context.services;
        for (const group of resolved) {
          groups.push("errorCode" in group ? group : yield* prepare(group, image, lookups));
          yield;
        }
      }(),
    );
    await readShareOffsets(lookups, context.version >= LAG_VERSION, context);
    return { groups };
  },
  failed({ code: errorCode, message: errorMessage }, { groups }) {
    return { groups: groups.map(({ groupId }) => ({ groupId, errorCode, errorMessage })) };
  },
});
