/** A streams group member (KIP-1071) in a scenario. It tracks its epoch and tasks. */
import {
  type HeartbeatFields,
  joinFields,
  topologyOf,
} from "../../../../coordinator/group/streams/testing/topologies.ts";
import type { TopologyValue } from "../../../../coordinator/group/streams/topology/topology.ts";
import { StreamsGroupHeartbeat } from "../../../../protocol/messages/88_streams_group_heartbeat.ts";
import { StreamsGroupDescribe } from "../../../../protocol/messages/89_streams_group_describe.ts";
import type { Decoded } from "../../../../protocol/schema/schema.ts";
import { LATEST } from "../groups/levels.ts";
import { TOPIC_A } from "../groups/setup.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";

type Response = Decoded<typeof StreamsGroupHeartbeat.response>;
type TaskList = NonNullable<Response["activeTasks"]>;

/** Four tasks, and no internal topics. */
export const STATELESS = topologyOf({ sourceTopics: [TOPIC_A] });

export function scenario(title: string, run: Scenario["run"], levels = LATEST): Scenario {
  return { title: `streams ${title}`, levels, run };
}

export class StreamsMember {
  memberEpoch = 0;
  activeTasks: TaskList = [];
  standbyTasks: TaskList = [];
  private endpointInformationEpoch = 0;

  constructor(
    private readonly client: ScenarioClient,
    readonly groupId: string,
    readonly memberId: string,
    private readonly topology: TopologyValue = STATELESS,
    /** Set if the brokers may break the assignor's ties differently. */
    private readonly countsOnly = false,
  ) {}

  join(label: string, rest: HeartbeatFields = {}): Promise<void> {
    return this.heartbeat(label, { ...joinFields(this.memberId, this.topology), ...rest });
  }

  /** Sends a heartbeat with only the required fields. */
  async heartbeat(label: string, rest: HeartbeatFields = {}): Promise<void> {
    const { client, memberId, countsOnly } = this;
    const request = { ...this.required(), ...rest };
    const options = { as: memberId, countsOnly };
    const response = await client.send(
      `${memberId} ${label}`,
      StreamsGroupHeartbeat,
      request,
      options,
    );
    if (request.memberId === memberId) this.update(response);
  }

  /** Sends a heartbeat that reports the assigned tasks as owned. */
  acknowledge(label: string, rest: HeartbeatFields = {}): Promise<void> {
    const { activeTasks, standbyTasks } = this;
    return this.heartbeat(label, { activeTasks, standbyTasks, warmupTasks: [], ...rest });
  }

  /** Repeats a heartbeat until the response is as expected. By default, that is in a new epoch. */
  async until(
    label: string,
    isExpected = ({ memberEpoch }: Response) => memberEpoch !== this.memberEpoch,
  ): Promise<void> {
    const { client, memberId, countsOnly } = this;
    const options = { as: memberId, countsOnly };
    const name = `${memberId} ${label}`;
    this.update(
      await client.until(name, StreamsGroupHeartbeat, this.required(), isExpected, options),
    );
  }

  leave(label = "leaves", rest: HeartbeatFields = {}): Promise<void> {
    return this.heartbeat(label, { memberEpoch: -1, ...rest });
  }

  describeGroup(label: string): Promise<unknown> {
    const { client, groupId, countsOnly } = this;
    const request = { groupIds: [groupId], includeAuthorizedOperations: true };
    return client.send(label, StreamsGroupDescribe, request, { countsOnly });
  }

  private required(): HeartbeatFields {
    const { groupId, memberId, memberEpoch, endpointInformationEpoch } = this;
    return { groupId, memberId, memberEpoch, endpointInformationEpoch };
  }

  private update(response: Response): void {
    if (response.errorCode !== 0) return;
    this.memberEpoch = response.memberEpoch;
    this.endpointInformationEpoch = response.endpointInformationEpoch;
    this.activeTasks = response.activeTasks ?? this.activeTasks;
    this.standbyTasks = response.standbyTasks ?? this.standbyTasks;
  }
}

/** The number of heartbeats per member to revoke, release and receive a task. */
const ROUNDS = 4;

/** Lets the members finish a rebalance, and saves every response. */
export async function reconcile(label: string, members: readonly StreamsMember[]): Promise<void> {
  for (let round = 1; round <= ROUNDS; round++) {
    for (const member of members) await member.acknowledge(`${label}, round ${round}`);
  }
}
