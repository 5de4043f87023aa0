/** A share group member (KIP-932): it sends heartbeats, and has one share session per broker. */
import { ErrorCode, errorName, isRetriable } from "../../../../protocol/errors.ts";
import { ShareGroupHeartbeat } from "../../../../protocol/messages/76_share_group_heartbeat.ts";
import type { SimulatedClient } from "../../clients/simulated_client.ts";
import { NODE_IDS } from "../../core/machine.ts";
import { type Group, GROUP_ID, leaderEpochOn, type Source } from "./group.ts";
import { MemberSession } from "./member_session.ts";

const JOIN_EPOCH = 0;
const LEAVE_EPOCH = -1;

/** The probability of looking up a leader without an error. Members disagree about it meanwhile. */
const REFRESH_PERCENTS = [0, 10, 100];

const STALE_MEMBER_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.FENCED_MEMBER_EPOCH,
  ErrorCode.GROUP_ID_NOT_FOUND,
]);

export class ShareMember {
  private readonly client: SimulatedClient;
  private readonly refreshPercent: number;
  private epoch = JOIN_EPOCH;
  private assigned: readonly Source[] = [];
  private readonly leaders = new Map<Source, number>();

  /**
   * @param isRoaming Whether it ignores its assignment, and fetches from each broker that acts as a
   * leader. It then competes with the other members, also at deposed leaders.
   */
  constructor(
    private readonly group: Group,
    private readonly id: string,
    private readonly isRoaming: boolean,
  ) {
    this.client = group.cluster.createClient({ thinkTimeMsMax: 150, timeoutMs: 300 });
    this.refreshPercent = this.client.sim.pick(REFRESH_PERCENTS);
  }

  async run(isDone: () => boolean): Promise<void> {
    const { client, client: { sim }, group, leaders } = this;
    const sessions = NODE_IDS.map((node) =>
      new MemberSession(group, this.id, node, {
        sources: () => this.sourcesAt(node),
        invalidate: (source) => {
          if (leaders.get(source) === node) leaders.delete(source);
        },
      })
    );
    const fetching = sessions.map((session) => sim.watch(session.run(isDone)));
    const routing = this.isRoaming ? null : sim.watch(this.findLeaders(isDone));
    while (!isDone()) {
      await this.heartbeat(!group.isDraining && sim.chance(2) ? LEAVE_EPOCH : this.epoch);
      await client.think();
    }
    await Promise.all([routing, ...fetching]);
  }

  private sourcesAt(node: number): Source[] {
    const { group, assigned } = this;
    if (!this.isRoaming) return assigned.filter((source) => this.leaders.get(source) === node);
    const sources = group.isDraining ? assigned : [...group.initialized];
    return sources.filter((source) => leaderEpochOn(group, node, source) !== null);
  }

  private async findLeaders(isDone: () => boolean): Promise<void> {
    const { client: { sim }, group: { cluster }, leaders } = this;
    const client = cluster.createClient({ thinkTimeMsMax: 80, timeoutMs: 100 });
    while (!isDone()) {
      const suspect = sim.chance(this.refreshPercent) ? sim.pick(this.group.sources) : null;
      for (const source of this.assigned) {
        if (leaders.has(source) && source !== suspect) continue;
        client.invalidateLeader(source);
        const leader = await client.findLeader(source);
        if (leader !== null) leaders.set(source, leader.node);
      }
      await client.think();
    }
  }

  private async heartbeat(memberEpoch: number): Promise<void> {
    const { client, client: { sim }, group: { sources } } = this;
    const topics = [...new Set(sources.map(({ topic }) => topic))];
    const node = await client.coordinatorOf(0, GROUP_ID);
    const [response] = await client.send(node, ShareGroupHeartbeat, 1, [{
      groupId: GROUP_ID,
      memberId: this.id,
      memberEpoch,
      // Sending the subscription makes the coordinator repeat an assignment that was lost.
      subscribedTopicNames: memberEpoch === LEAVE_EPOCH ? null : topics,
    }]);
    const code = response?.errorCode ?? ErrorCode.REQUEST_TIMED_OUT;
    if (memberEpoch === LEAVE_EPOCH || STALE_MEMBER_ERRORS.has(code)) {
      this.epoch = JOIN_EPOCH;
      this.assigned = [];
    } else if (response === null || code !== ErrorCode.NONE) {
      client.invalidateCoordinators();
      if (!isRetriable(code)) sim.fail(`${this.id}: ShareGroupHeartbeat: ${errorName(code)}`);
    } else {
      this.epoch = response.memberEpoch;
      const assignment = response.assignment?.topicPartitions;
      if (assignment === undefined) return;
      this.assigned = sources.filter(({ topicId, partition }) =>
        assignment.some((each) => each.topicId === topicId && each.partitions.includes(partition))
      );
      for (const source of this.assigned) this.group.initialized.add(source);
    }
  }
}
