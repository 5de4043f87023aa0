/**
 * Manages the streams groups of one shard (KIP-1071): handles StreamsGroupHeartbeat and
 * StreamsGroupDescribe, and replays their records.
 */
import type { ImageChanges } from "../../../cluster/image/apply.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { mapInSteps, type Steps } from "../../../lib/async/steps.ts";
import { codeOf, KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { StreamsGroupHeartbeatRequest } from "../../../protocol/messages/88_streams_group_heartbeat.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { RequestOrigin } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { requestMetadataRefreshes } from "../modern/metadata_changes.ts";
import type { MetadataHasher } from "../modern/metadata_hash.ts";
import type { StreamsGroupDescribeResponse } from "../../../protocol/messages/89_streams_group_describe.ts";
import { Fencing } from "./fencing.ts";
import { HeartbeatHandler, type HeartbeatResult, requireStreamsGroup } from "./heartbeat.ts";
import { Rebalancing } from "./rebalancing.ts";
import { replayStreamsRecord, type StreamsGroupRecord } from "./replay.ts";
import { StreamsGroup } from "./streams_group.ts";
import { listTasks, NO_TARGET_TASKS } from "./tasks.ts";
import type { TopicInfo } from "./topology/topology.ts";

type DescribedGroup = NonNullable<StreamsGroupDescribeResponse["groups"]>[number];

/** Leaves half of the 32-bit range for increments. */
const FIRST_ENDPOINT_EPOCH_MAX = 2 ** 30;

/** The status of a topology description (KIP-1331) on a broker without a plugin. */
const DESCRIPTION_NOT_STORED = 1;

export class StreamsGroups {
  private readonly fencing: Fencing;
  private readonly heartbeats: HeartbeatHandler;

  /** `onRebalance` is called when a heartbeat bumps a group's epoch. */
  constructor(
    private readonly env: GroupEnvironment,
    hasher: MetadataHasher,
    onRebalance: () => void,
  ) {
    this.fencing = new Fencing(env);
    const rebalancing = new Rebalancing(env, hasher, onRebalance);
    this.heartbeats = new HeartbeatHandler(env, rebalancing, this.fencing);
  }

  private get all(): Iterable<StreamsGroup> {
    return this.env.groups.ofType(StreamsGroup);
  }

  /** See `HeartbeatHandler.handle` for the errors. */
  heartbeat(
    origin: RequestOrigin,
    request: StreamsGroupHeartbeatRequest,
  ): CoordinatorResult<GroupRecord, HeartbeatResult> {
    return this.heartbeats.handle(origin, request);
  }

  /** Describes a group. The result has GROUP_ID_NOT_FOUND if there is no such streams group. */
  *describe(groupId: string, includeTopologyDescription = false): Steps<DescribedGroup> {
    try {
      const group = yield* describeGroup(requireStreamsGroup(this.env, groupId));
      if (!includeTopologyDescription) return group;
      return { ...group, topologyDescriptionStatus: DESCRIPTION_NOT_STORED };
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      return { groupId, errorCode: codeOf(error), errorMessage: error.message };
    }
  }

  replay(record: StreamsGroupRecord): void {
    replayStreamsRecord(this.env.groups, record);
  }

  /** Starts every member's session and rebalance timeouts from zero once replay is complete. */
  onLoaded(): void {
    for (const group of this.all) {
      const { groupId, members } = group;
      // Members still send the previous coordinator's endpoint epoch, which must not be reused.
      if (members.values().some(({ metadata }) => metadata.userEndpoint !== null)) {
        const { random } = this.env.context;
        group.endpointInformationEpoch = Math.floor(random.fraction() * FIRST_ENDPOINT_EPOCH_MAX);
      }
      for (const member of members.values()) {
        this.fencing.restartSession(groupId, member.memberId);
        this.fencing.restartRebalanceTimeout(groupId, member);
      }
    }
  }

  onImage(image: MetadataImage, changes: ImageChanges): void {
    requestMetadataRefreshes(this.all, image, changes);
  }
}

/** Builds the StreamsGroupDescribe (89) response for one group. */
function* describeGroup(group: StreamsGroup): Steps<DescribedGroup> {
  const { groupId, groupEpoch, assignmentEpoch, stateName: groupState } = group;
  // Read before the first yield: the topology is used to authorize the response.
  const topology = describeTopology(group);
  const members = yield* mapInSteps([...group.members.values()], (member) => ({
    ...member.metadata,
    ...group.offsetReports.of(member.memberId),
    memberId: member.memberId,
    memberEpoch: member.memberEpoch,
    assignment: listTasks(member.assigned),
    targetAssignment: listTasks(group.targetOf(member.memberId) ?? NO_TARGET_TASKS),
  }));
  return {
    groupId,
    groupState,
    groupEpoch,
    assignmentEpoch,
    topology,
    members,
    assignorName: "sticky",
  };
}

/** Internal topics have their derived partition counts once the topology is ready. */
function describeTopology({ topology, configured }: StreamsGroup): DescribedGroup["topology"] {
  if (topology === null) return null;
  const describeTopics = (topics: readonly TopicInfo[]) =>
    topics.map((topic) => configured?.internalTopics.get(topic.name) ?? topic)
      .sort((a, b) => a.name < b.name ? -1 : 1);
  const subtopologies = [...topology.subtopologies.keys()].sort().map((subtopologyId) => {
    const each = topology.subtopologies.get(subtopologyId)!;
    return {
      subtopologyId,
      sourceTopics: [...new Set(each.sourceTopics)].sort(),
      repartitionSinkTopics: [...new Set(each.repartitionSinkTopics)].sort(),
      stateChangelogTopics: describeTopics(each.stateChangelogTopics),
      repartitionSourceTopics: describeTopics(each.repartitionSourceTopics),
    };
  });
  return { epoch: topology.epoch, subtopologies };
}
