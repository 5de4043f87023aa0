/** The checks that ShareFetch and ShareAcknowledge have in common, in Kafka's order. */
import type { TopicImage } from "../../../cluster/image/metadata_image.ts";
import { isValidMemberId } from "../../../coordinator/group/share/member.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { Access } from "../../authorization/access.ts";
import { isReservedTopic } from "../../authorization/connect_topics.ts";
import type { RequestContext } from "../../dispatch/api_handler.ts";
import { areShareGroupsEnabled } from "./share_leader.ts";

interface Member {
  readonly groupId: string;
  readonly memberId: string;
}

/** The guard has authorized the group. Throws `KafkaError`. */
export function requireMember(
  { groupId, memberId }: { readonly [Field in keyof Member]: string | null },
  { services }: RequestContext,
): Member {
  if (!areShareGroupsEnabled(services.image)) throw new KafkaError("UNSUPPORTED_VERSION");
  if (groupId === null || memberId === null || !isValidMemberId(memberId)) {
    throw new KafkaError("INVALID_REQUEST");
  }
  return { groupId, memberId };
}

/** The outcome for one partition. Kafka sends a message only with errors of the share-partition. */
export interface PartitionError {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

export function plainError(errorCode: number): PartitionError {
  return { errorCode, errorMessage: null };
}

/**
 * Authorizes the partitions of a request. A guard cannot, because a session adds partitions from
 * earlier requests, and an ACL can be revoked while a fetch waits.
 */
export class PartitionChecks {
  private readonly access: Access | null;
  /** The last topic that was checked, and the image whose ACLs applied. */
  private lastTopicId = "";
  private lastImage: unknown = null;
  private isAuthorized = false;
  /** Set by `check` if the topic exists. */
  topic: TopicImage | undefined;

  constructor(api: string, private readonly context: RequestContext) {
    this.access = Access.of(api, context);
  }

  mayReadGroup(groupId: string): boolean {
    return this.access?.permits("READ", "GROUP", groupId) ?? true;
  }

  /** Returns the error code for a partition. */
  check(topicId: string, index: number): number {
    const { image } = this.context.services;
    if (topicId !== this.lastTopicId || image !== this.lastImage) {
      this.lastTopicId = topicId;
      this.lastImage = image;
      this.topic = image.topicsById.get(topicId);
      this.isAuthorized = this.topic !== undefined &&
        !isReservedTopic(this.topic.name, this.context) &&
        (this.access?.permits("READ", "TOPIC", this.topic.name) ?? true);
    }
    if (this.topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID;
    if (!this.isAuthorized) return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    const exists = this.topic.partitions[index] !== undefined;
    return exists ? ErrorCode.NONE : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  }
}
