/**
 * Holds groups in states that are transient with real clients. Members send only the requests
 * needed to reach each state.
 *
 * - `rebalancing` (PreparingRebalance): the first member does not rejoin after the second joins.
 * - `completing` (CompletingRebalance): the leader does not send the assignment.
 * - `assigning` (Assigning): the group has a long assignment interval (KIP-848).
 * - `reconciling` (Reconciling): the first member does not revoke its partitions (KIP-848).
 * - `workers` (Stable): a Kafka Connect group instead of a consumer group.
 */
import { ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { encodeBytes } from "../../../protocol/codec/codec.ts";
import { ConsumerProtocolAssignment } from "../../../protocol/data/consumer_protocol_assignment.ts";
import { ConsumerProtocolSubscription } from "../../../protocol/data/consumer_protocol_subscription.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { JoinGroup } from "../../../protocol/messages/11_join_group.ts";
import { LeaveGroup } from "../../../protocol/messages/13_leave_group.ts";
import { SyncGroup } from "../../../protocol/messages/14_sync_group.ts";
import { ConsumerGroupHeartbeat } from "../../../protocol/messages/68_consumer_group_heartbeat.ts";

/** How long the groups stay in their states. This must exceed the duration of all commands. */
export const HELD_MS = 600_000;

const TOPIC = "trades";

/** The ConsumerGroupHeartbeat member epochs for joining and leaving. */
const JOIN_EPOCH = 0;
const LEAVE_EPOCH = -1;

/**
 * Prefixes a subscription or assignment with its version (int16), as the consumer protocol
 * requires.
 */
const embedded = (data: Uint8Array) => new Uint8Array([0, 0, ...data]);
const SUBSCRIPTION = embedded(encodeBytes(ConsumerProtocolSubscription, 0, { topics: [TOPIC] }));
const ASSIGNMENT = embedded(encodeBytes(ConsumerProtocolAssignment, 0, {
  assignedPartitions: [{ topic: TOPIC, partitions: [0, 1, 2, 3] }],
}));

interface Protocol {
  readonly type: string;
  readonly name: string;
  readonly metadata: Uint8Array;
}

const CONSUMER: Protocol = { type: "consumer", name: "range", metadata: SUBSCRIPTION };
const CONNECT: Protocol = { type: "connect", name: "compatible", metadata: new Uint8Array([1]) };

export class HeldGroups {
  private readonly leaveCallbacks: (() => Promise<unknown>)[] = [];

  private constructor(private readonly bootstrapServers: string) {}

  /** Puts the groups into their states. Throws `KafkaError` if the broker rejects a request. */
  static async create(bootstrapServers: string): Promise<HeldGroups> {
    const groups = new HeldGroups(bootstrapServers);
    const first = await groups.join("rebalancing", CONSUMER);
    await first.sync(ASSIGNMENT);
    await groups.joinWithoutWaiting("rebalancing", CONSUMER);
    await groups.join("completing", CONSUMER);
    await (await groups.join("workers", CONNECT)).sync(new Uint8Array([2]));
    for (const group of ["assigning", "reconciling"]) {
      await groups.heartbeat(group, "member-that-holds");
      await groups.heartbeat(group, "member-that-waits");
    }
    return groups;
  }

  /** Makes all members leave, in reverse order. */
  async leave(): Promise<void> {
    for (const leave of this.leaveCallbacks.reverse()) await leave();
  }

  private client(clientId: string): ClusterClient {
    const { bootstrapServers } = this;
    return new ClusterClient({ bootstrapServers, clientId, requestTimeoutMs: HELD_MS });
  }

  /**
   * Requests a member ID and joins with it. The second JoinGroup response may be delayed for a long
   * time.
   */
  private async startJoin(groupId: string, { type, name, metadata }: Protocol) {
    const client = this.client(`held-${groupId}`);
    const sendJoin = (memberId: string) =>
      client.withRetries(() =>
        client.sendToCoordinator(groupId, JoinGroup, {
          groupId,
          sessionTimeoutMs: HELD_MS,
          rebalanceTimeoutMs: HELD_MS,
          memberId,
          protocolType: type,
          protocols: [{ name, metadata }],
        })
      );
    const { errorCode, memberId } = await sendJoin("");
    if (errorCode !== ErrorCode.MEMBER_ID_REQUIRED) requireNoError(errorCode);
    this.leaveCallbacks.push(async () => {
      const other = this.client("held");
      await other.sendToCoordinator(groupId, LeaveGroup, { groupId, members: [{ memberId }] });
      other.close();
      client.close();
    });
    return { client, memberId, joined: sendJoin(memberId) };
  }

  private async join(groupId: string, protocol: Protocol) {
    const { client, memberId, joined } = await this.startJoin(groupId, protocol);
    const { errorCode, generationId } = await joined;
    requireNoError(errorCode);
    const sync = async (assignment: Uint8Array) => {
      const response = await client.sendToCoordinator(groupId, SyncGroup, {
        groupId,
        generationId,
        memberId,
        protocolType: protocol.type,
        protocolName: protocol.name,
        assignments: [{ memberId, assignment }],
      });
      requireNoError(response.errorCode);
    };
    return { sync };
  }

  /** Joins without waiting for the response, because the other members never rejoin. */
  private async joinWithoutWaiting(groupId: string, protocol: Protocol): Promise<void> {
    const { joined } = await this.startJoin(groupId, protocol);
    joined.catch(() => {}); // The request fails when the connection closes.
  }

  private async heartbeat(groupId: string, memberId: string): Promise<void> {
    const client = this.client(`held-${groupId}`);
    const send = async (memberEpoch: number) => {
      const { errorCode, errorMessage } = await client.sendToCoordinator(
        groupId,
        ConsumerGroupHeartbeat,
        {
          groupId,
          memberId,
          memberEpoch,
          rebalanceTimeoutMs: HELD_MS,
          subscribedTopicNames: [TOPIC],
          topicPartitions: [],
        },
      );
      requireNoError(errorCode, errorMessage);
    };
    await client.withRetries(() => send(JOIN_EPOCH));
    this.leaveCallbacks.push(async () => {
      await send(LEAVE_EPOCH);
      client.close();
    });
  }
}
