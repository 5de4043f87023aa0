/** A test harness for the classic groups of one shard, with a manual clock. */
import { BrokerConfig } from "../../../../config/broker_config.ts";
import { assert, assertThrows } from "../../../../lib/testing/assert.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { GroupRecord } from "../../../../protocol/group_records/mod.ts";
import type { JoinGroupResponse } from "../../../../protocol/messages/11_join_group.ts";
import type { LeaveGroupResponse } from "../../../../protocol/messages/13_leave_group.ts";
import type { SyncGroupResponse } from "../../../../protocol/messages/14_sync_group.ts";
import { TestRuntime } from "../../../testing/test_runtime.ts";
import type { CommitOrigin } from "../../group.ts";
import { GroupSettings } from "../../group_settings.ts";
import { GroupStore } from "../../group_store.ts";
import { ClassicGroup } from "../classic_group.ts";
import { ClassicGroups } from "../classic_groups.ts";
import type { Result } from "../rebalances.ts";

export const GROUP = "group";
export const INITIAL_DELAY_MS = 3000;
export const SESSION_MS = 10_000;
export const REBALANCE_MS = 60_000;

/** The latest versions of JoinGroup and LeaveGroup. */
const JOIN_VERSION = 9;
const LEAVE_VERSION = 5;

const encoder = new TextEncoder();
export const bytes = (text: string): Uint8Array => encoder.encode(text);
export const text = (data: Uint8Array | undefined): string => new TextDecoder().decode(data);

/** JoinGroup fields. Omitted fields get typical client values. */
export interface JoinOptions {
  readonly groupId?: string;
  readonly memberId?: string;
  readonly instanceId?: string | null;
  readonly version?: number;
  readonly clientId?: string;
  readonly protocolType?: string;
  /** Protocol names and metadata, in order of preference. */
  readonly protocols?: readonly (readonly [name: string, metadata: string])[];
  readonly sessionTimeoutMs?: number;
  readonly rebalanceTimeoutMs?: number;
}

export interface SyncOptions {
  readonly groupId?: string;
  readonly memberId: string;
  readonly generation: number;
  readonly instanceId?: string | null;
  readonly protocolType?: string | null;
  readonly protocolName?: string | null;
  /** Keyed by member ID. */
  readonly assignments?: Readonly<Record<string, string>>;
}

/** Captures the response to a request that may complete later. */
export class PendingCall<R> {
  readonly responses: R[] = [];
  readonly respond = (response: R): void => void this.responses.push(response);

  get isWaiting(): boolean {
    return this.responses.length === 0;
  }

  /** Asserts that there is exactly one response and returns it. */
  get response(): R {
    assert(this.responses.length === 1, `expected 1 response, got ${this.responses.length}`);
    return this.responses[0];
  }
}

export class TestClassicGroups {
  readonly runtime: TestRuntime<GroupRecord>;
  readonly settings: GroupSettings;
  groups = new GroupStore();
  classic: ClassicGroups;

  constructor(config: Readonly<Record<string, string>> = {}, seed = 1) {
    this.runtime = new TestRuntime<GroupRecord>(seed);
    const values = { "group.initial.rebalance.delay.ms": `${INITIAL_DELAY_MS}`, ...config };
    this.settings = new GroupSettings(
      new BrokerConfig(new Map(Object.entries(values))),
      () => this.runtime.image,
    );
    this.classic = this.createGroups();
  }

  private createGroups(): ClassicGroups {
    const { runtime: { context }, settings, groups } = this;
    const classic = new ClassicGroups({ context, settings, groups });
    this.runtime.replay = (record) => {
      if (record.type === "GroupMetadata") classic.replay(record);
    };
    return classic;
  }

  /** Replays the log into a separate store, leaving the live state untouched. */
  replayed(): GroupStore {
    const { runtime: { context, records }, settings } = this;
    const groups = new GroupStore();
    const classic = new ClassicGroups({ context, settings, groups });
    for (const record of records) {
      if (record.type === "GroupMetadata") classic.replay({ ...record });
    }
    return groups;
  }

  /** Crashes the coordinator and loads a new one from the committed records. */
  crash(): void {
    this.runtime.crash();
    this.groups = new GroupStore();
    this.classic = this.createGroups();
    for (const record of this.runtime.records) this.runtime.replay({ ...record }, 0, -1);
    this.classic.onLoaded();
  }

  /** Unloads the coordinator gracefully and loads a new one. */
  move(error: KafkaError): void {
    this.classic.onUnloaded(error);
    this.crash();
  }

  advance(ms: number): void {
    this.runtime.clock.advance(ms);
  }

  group(groupId = GROUP): ClassicGroup {
    const group = this.groups.find(groupId);
    assert(group instanceof ClassicGroup, `no classic group ${groupId}`);
    return group;
  }

  join(options: JoinOptions = {}): PendingCall<JoinGroupResponse> {
    const call = new PendingCall<JoinGroupResponse>();
    this.runtime.run(this.sendJoin(options, call));
    return call;
  }

  /** Like `join`, but expects the records to be rejected. */
  joinRejected(options: JoinOptions): PendingCall<JoinGroupResponse> {
    const call = new PendingCall<JoinGroupResponse>();
    const result = this.sendJoin(options, call);
    assertThrows(() => this.runtime.run(result), KafkaError);
    return call;
  }

  private sendJoin(options: JoinOptions, call: PendingCall<JoinGroupResponse>): Result {
    const { version = JOIN_VERSION, clientId = "client", protocols = [["range", "r"]] } = options;
    return this.classic.join(
      { clientId, clientHost: "/127.0.0.1", version },
      {
        groupId: options.groupId ?? GROUP,
        memberId: options.memberId ?? "",
        groupInstanceId: options.instanceId ?? null,
        protocolType: options.protocolType ?? "consumer",
        protocols: protocols.map(([name, metadata]) => ({ name, metadata: bytes(metadata) })),
        sessionTimeoutMs: options.sessionTimeoutMs ?? SESSION_MS,
        rebalanceTimeoutMs: options.rebalanceTimeoutMs ?? REBALANCE_MS,
        reason: null,
      },
      call.respond,
    );
  }

  /** Requests a member ID for a dynamic member. */
  newId(options: JoinOptions = {}): string {
    return this.join(options).response.memberId!;
  }

  sync(options: SyncOptions): PendingCall<SyncGroupResponse> {
    const call = new PendingCall<SyncGroupResponse>();
    this.runtime.run(this.sendSync(options, call));
    return call;
  }

  /** Like `sync`, but expects the records to be rejected. */
  syncRejected(options: SyncOptions): PendingCall<SyncGroupResponse> {
    const call = new PendingCall<SyncGroupResponse>();
    const result = this.sendSync(options, call);
    assertThrows(() => this.runtime.run(result), KafkaError);
    return call;
  }

  private sendSync(options: SyncOptions, call: PendingCall<SyncGroupResponse>): Result {
    const { memberId, generation, assignments = {} } = options;
    return this.classic.sync(
      { clientId: "client", clientHost: "/127.0.0.1", version: 5 },
      {
        groupId: options.groupId ?? GROUP,
        memberId,
        generationId: generation,
        groupInstanceId: options.instanceId ?? null,
        protocolType: options.protocolType ?? null,
        protocolName: options.protocolName ?? null,
        assignments: Object.entries(assignments).map(([memberId, assignment]) => ({
          memberId,
          assignment: bytes(assignment),
        })),
      },
      call.respond,
    );
  }

  /** Returns the response's error code. Thrown errors propagate. */
  heartbeat(memberId: string, generation: number, instanceId: string | null = null): number {
    const result = this.classic.heartbeat(
      { clientId: "client", clientHost: "/127.0.0.1", version: 4 },
      { groupId: GROUP, memberId, generationId: generation, groupInstanceId: instanceId },
    );
    return this.runtime.run(result).errorCode!;
  }

  leave(
    members: readonly (readonly [memberId: string, instanceId?: string])[],
    version = LEAVE_VERSION,
  ): LeaveGroupResponse {
    const result = this.classic.leave({ clientId: "client", clientHost: "/127.0.0.1", version }, {
      groupId: GROUP,
      memberId: version < 3 ? members[0][0] : "",
      members: version < 3 ? [] : members.map(([memberId, groupInstanceId = null]) => ({
        memberId,
        groupInstanceId,
        reason: null,
      })),
    });
    return this.runtime.run(result);
  }

  /**
   * Creates a stable group whose members join in order, and returns their IDs. The first is the
   * leader. Member `m` is assigned `to m`.
   */
  stable(...memberOptions: JoinOptions[]): string[] {
    const joins = memberOptions.map((options) =>
      this.join({ ...options, memberId: options.instanceId ? "" : this.newId(options) })
    );
    while (this.group().isInitialRebalance) this.advance(INITIAL_DELAY_MS);
    const ids = joins.map(({ response }) => response.memberId!);
    this.syncAll(ids);
    return ids;
  }

  /** Sends SyncGroup for all members, starting with the leader. */
  syncAll(ids: readonly string[]): void {
    const { generation, leaderId } = this.group();
    const assignments = Object.fromEntries(ids.map((id) => [id, `to ${id}`]));
    const order = [...ids].sort((a, b) => Number(b === leaderId) - Number(a === leaderId));
    for (const memberId of order) {
      this.sync({ memberId, generation, assignments: memberId === leaderId ? assignments : {} });
    }
  }
}

/** Builds the origin of an offset commit. */
export function commit(
  memberId: string,
  generationOrEpoch: number,
  rest: Partial<CommitOrigin> = {},
): CommitOrigin {
  return {
    memberId,
    instanceId: null,
    generationOrEpoch,
    isTransactional: false,
    version: 9,
    ...rest,
  };
}
