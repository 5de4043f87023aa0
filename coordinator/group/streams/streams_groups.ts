/**
 * Manages the streams groups of one shard (KIP-1071): handles StreamsGroupHeartbeat and
 * StreamsGroupDescribe, and replays their records.
 */
import type { ImageChanges } from "../../../cluster/image/apply.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import type { Steps } from "../../../lib/async/pacer.ts";
import { codeOf, KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { StreamsGroupHeartbeatRequest } from "../../../protocol/messages/88_streams_group_heartbeat.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { RequestOrigin } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { requestMetadataRefreshes } from "../modern/metadata_changes.ts";
import type { MetadataHasher } from "../modern/metadata_hash.ts";
import { type DescribedGroup, describeGroup } from "./describe.ts";
import { Fencing } from "./fencing.ts";
import { HeartbeatHandler, type HeartbeatResult, requireStreamsGroup } from "./heartbeat.ts";
import { Rebalancing } from "./rebalancing.ts";
import { replayStreamsRecord, type StreamsGroupRecord } from "./replay.ts";
import { StreamsGroup } from "./streams_group.ts";

/** Leaves half of the 32-bit range for increments. */
const FIRST_ENDPOINT_EPOCH_MAX = 2 ** 30;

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
  *describe(groupId: string): Steps<DescribedGroup> {
    try {
      return yield* describeGroup(requireStreamsGroup(this.env, groupId));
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
