/**
 * A model that runs random operations against a classic group: clients join, sync, crash and
 * restart, the coordinator fails over, and commits are delayed or rejected.
 */
import { assert, assertEquals } from "../../../../lib/testing/assert.ts";
import { errorName, KafkaError } from "../../../../protocol/errors.ts";
import { ClassicGroup } from "../classic_group.ts";
import { checkInvariants, Observations } from "./invariants.ts";
import { type ClientTraits, ModelClient, TOKENS, type TrackedRequest } from "./model_client.ts";
import { bytes, GROUP, TestClassicGroups } from "./test_classic_groups.ts";

/** One operation of the model. */
export type Step =
  & { readonly clientIndex: number }
  & (
    | { readonly do: "next" | "join" | "sync" | "heartbeat" | "commit offsets" | "leave" }
    | { readonly do: "crash" | "start" | "remove instance" | "change metadata" | "fall behind" }
    | { readonly do: "advance time"; readonly ms: number }
    | { readonly do: "hold commits" | "commit" | "commit late" | "reject records" }
    | { readonly do: "crash coordinator" | "move coordinator" | "delete group" }
  );

/** The longest timeout (the new member join timeout) plus a margin. */
const SETTLE_MS_MAX = 8 * 60_000;
const SETTLE_STEP_MS = 3000;

export class GroupModel {
  readonly test: TestClassicGroups;
  readonly clients: readonly ModelClient[];
  readonly requests: TrackedRequest[] = [];
  readonly seen = new Observations();
  /** Counts of each type of step and response. */
  readonly counts: Map<string, number>;

  constructor(
    traits: readonly ClientTraits[],
    readonly sizeMax: number,
    seed: number,
    counts = new Map<string, number>(),
  ) {
    this.test = new TestClassicGroups({ "group.max.size": `${sizeMax}` }, seed);
    this.clients = traits.map((each, i) => new ModelClient(`client-${i}`, each));
    this.counts = counts;
  }

  get group(): ClassicGroup | undefined {
    const found = this.test.groups.find(GROUP);
    return found instanceof ClassicGroup ? found : undefined;
  }

  private count(key: string): void {
    this.counts.set(key, (this.counts.get(key) ?? 0) + 1);
  }

  run(step: Step): void {
    this.count(step.do);
    const { test: { runtime }, seen } = this;
    const recorded = runtime.records.length;
    const willReject = runtime.rejectNext !== null;
    this.perform(step);
    if (willReject && runtime.rejectNext === null) seen.isAheadOfLog = true;
    else if (runtime.records.length > recorded) seen.isAheadOfLog = false;
    checkInvariants(this);
  }

  private perform(step: Step): void {
    const { test, test: { runtime } } = this;
    const client = this.clients[step.clientIndex % this.clients.length];
    switch (step.do) {
      case "next":
        return this.next(client);
      case "join":
        return this.join(client);
      case "sync":
        return this.sync(client);
      case "heartbeat":
        return this.heartbeat(client);
      case "commit offsets":
        return this.commitOffsets(client);
      case "leave":
        return this.leave(client);
      case "crash":
        client.isAlive = false;
        return;
      case "start":
        return client.restart();
      case "remove instance":
        return this.removeInstance(client);
      case "change metadata":
        client.metadata++;
        return;
      case "fall behind":
        // Simulates a client that has not yet seen the latest generation.
        if (client.generation > 0) client.generation--;
        return;
      case "advance time":
        return test.advance(step.ms);
      case "hold commits":
        runtime.holdCommits = true;
        return;
      case "commit":
        runtime.holdCommits = false;
        return runtime.commit();
      case "commit late":
        this.seen.isAheadOfLog ||= runtime.isHolding;
        return runtime.commitLate();
      case "reject records":
        // Later steps determine which append, if any, is rejected.
        runtime.rejectNext = new KafkaError("RECORD_LIST_TOO_LARGE");
        return;
      case "crash coordinator":
        return this.crashCoordinator();
      case "move coordinator":
        test.move(new KafkaError("NOT_COORDINATOR"));
        return this.coordinatorLost();
      case "delete group":
        return this.deleteGroup();
    }
  }

  /** Performs the next action of a well-behaved client. */
  private next(client: ModelClient): void {
    if (!client.isAlive || client.waiting !== null) return;
    if (!client.isMember) this.join(client);
    else if (client.tokens === null) this.sync(client);
    else this.heartbeat(client);
  }

  /** Runs an operation whose records may be rejected. Returns its error, or null on success. */
  private attempt(run: () => void): KafkaError | null {
    try {
      run();
      return null;
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      return error;
    }
  }

  private track(kind: TrackedRequest["kind"], client: ModelClient): TrackedRequest {
    const tracked: TrackedRequest = {
      kind,
      client,
      incarnation: client.incarnation,
      responseCount: 0,
      isAbandoned: false,
    };
    this.requests.push(tracked);
    client.waiting = tracked;
    return tracked;
  }

  /** Counts a response. Returns whether the client is still waiting for it. */
  private onResponse(tracked: TrackedRequest, errorCode: number): boolean {
    tracked.responseCount++;
    this.count(`${tracked.kind}: ${errorName(errorCode)}`);
    const { client } = tracked;
    if (client.waiting !== tracked) return false;
    client.waiting = null;
    return client.isAlive && client.incarnation === tracked.incarnation;
  }

  private join(client: ModelClient): void {
    if (!client.isAlive) return;
    const { traits, traits: { instanceId, version, protocols }, memberId } = client;
    if (memberId === "") this.fence(instanceId);
    const tracked = this.track("join", client);
    const { test } = this;
    this.attempt(() =>
      test.runtime.run(test.classic.join(
        { clientId: client.name, clientHost: "/127.0.0.1", version },
        {
          groupId: GROUP,
          memberId,
          groupInstanceId: instanceId,
          protocolType: "consumer",
          protocols: protocols.map((name) => ({ name, metadata: bytes(`${client.metadata}`) })),
          sessionTimeoutMs: traits.sessionTimeoutMs,
          rebalanceTimeoutMs: traits.rebalanceTimeoutMs,
          reason: null,
        },
        (response) => {
          this.seen.joined(response);
          if (this.onResponse(tracked, response.errorCode!)) client.joined(response);
        },
      ))
    );
  }

  /** Marks all clients with this instance ID as possibly fenced. */
  private fence(instanceId: string | null): void {
    for (const client of this.clients) {
      if (instanceId !== null && client.traits.instanceId === instanceId) {
        client.lastHeartbeatMs = null;
      }
    }
  }

  private sync(client: ModelClient): void {
    if (!client.isAlive || !client.isMember) return;
    const { memberId, generation, identity } = client;
    const assignments = Object.entries(client.computeAssignment());
    const tracked = this.track("sync", client);
    const { test } = this;
    this.attempt(() =>
      test.runtime.run(test.classic.sync(
        { clientId: client.name, clientHost: "/127.0.0.1", version: 5 },
        {
          groupId: GROUP,
          memberId,
          generationId: generation,
          groupInstanceId: client.traits.instanceId,
          protocolType: "consumer",
          protocolName: null,
          assignments: assignments.map(([memberId, tokens]) => ({
            memberId,
            assignment: bytes(tokens),
          })),
        },
        (response) => {
          this.seen.synced(identity, generation, response);
          if (response.errorCode === 0) assertEquals(generation, this.group?.generation);
          if (this.onResponse(tracked, response.errorCode!)) client.synced(response);
        },
      ))
    );
  }

  private heartbeat(client: ModelClient): void {
    if (!client.isAlive || !client.isMember || client.waiting !== null) return;
    const { memberId, generation, traits: { instanceId, sessionTimeoutMs } } = client;
    let code = 0;
    const error = this.attempt(() => code = this.test.heartbeat(memberId, generation, instanceId));
    const name = error?.errorName ?? errorName(code);
    this.count(`heartbeat: ${name}`);
    const nowMs = this.test.runtime.context.now();
    if (name === "NONE") {
      // Heartbeats alone do not keep a member that never sends SyncGroup in the group.
      if (client.tokens !== null) client.lastHeartbeatMs = nowMs;
      return;
    }
    const isInTime = client.lastHeartbeatMs !== null &&
      nowMs - client.lastHeartbeatMs < sessionTimeoutMs;
    assert(
      !isInTime || name !== "UNKNOWN_MEMBER_ID" || this.isTooLateToJoin(client),
      "a member that sends heartbeats in time stays in the group",
    );
    if (!client.isLazy || name !== "REBALANCE_IN_PROGRESS") client.onError(name);
  }

  /** Whether the client may have been removed for missing a rebalance. */
  private isTooLateToJoin({ generation, traits: { rebalanceTimeoutMs } }: ModelClient): boolean {
    const { group, test: { runtime: { context } } } = this;
    if (group?.generation !== generation) return true;
    const lastedMs = context.now() - (group.stateSinceMs ?? 0);
    return group.state === "PreparingRebalance" && lastedMs >= rebalanceTimeoutMs;
  }

  private commitOffsets(client: ModelClient): void {
    const { group } = this;
    if (!client.isAlive || group === undefined) return;
    this.test.classic.onOffsetCommitted(group, client.memberId);
  }

  private leave(client: ModelClient): void {
    if (!client.isAlive || client.memberId === "") return;
    const { memberId } = client;
    client.restart();
    this.attempt(() => this.test.leave([[memberId]]));
  }

  private removeInstance(client: ModelClient): void {
    const { instanceId } = client.traits;
    if (instanceId === null) return;
    this.fence(instanceId);
    this.attempt(() => this.test.leave([["", instanceId]]));
  }

  private coordinatorLost(): void {
    this.seen.coordinatorLost(this.test.runtime.records);
    // A generation is not persisted until it has an assignment, so its members may be lost.
    for (const client of this.clients) client.lastHeartbeatMs = null;
  }

  private crashCoordinator(): void {
    this.test.crash();
    this.coordinatorLost();
    for (const tracked of this.requests) {
      if (tracked.responseCount > 0) continue;
      tracked.isAbandoned = true;
      if (tracked.client.waiting === tracked) tracked.client.waiting = null;
    }
  }

  private deleteGroup(): void {
    const { group, test: { runtime } } = this;
    if (group?.isEmpty !== true) return;
    group.cancelTimers();
    this.attempt(() => runtime.run({ records: group.tombstones(), response: undefined }));
    if (this.group === undefined) this.seen.groupDeleted();
  }

  /** Stops injecting faults and runs until the group converges. */
  settle(): void {
    const { test, test: { runtime } } = this;
    runtime.rejectNext = null;
    runtime.holdCommits = false;
    runtime.commit();
    for (const client of this.clients) client.isLazy = false;
    for (
      let passed = 0;
      passed < SETTLE_MS_MAX && this.unsettled() !== null;
      passed += SETTLE_STEP_MS
    ) {
      for (const client of this.clients) this.next(client);
      test.advance(SETTLE_STEP_MS);
      checkInvariants(this);
    }
    assertEquals(this.unsettled(), null);
  }

  /** Returns why the group has not converged, or null if it has. */
  private unsettled(): string | null {
    for (
      const { responseCount, isAbandoned, kind, client: { name } } of this.requests
    ) {
      if (responseCount === 0 && !isAbandoned) return `${name} is waiting for a ${kind} response`;
    }
    const { group, sizeMax } = this;
    const alive = this.clients.filter(({ isAlive }) => isAlive);
    const working = alive.filter(({ memberId }) => group?.hasMember(memberId));
    // A reloaded group has only the selected protocol, and rejects clients that do not support it.
    const chosen = group?.protocolName ?? null;
    const compatible = alive.filter(({ traits }) =>
      chosen === null || traits.protocols.includes(chosen)
    );
    if (working.length < Math.min(compatible.length, sizeMax)) {
      return "a live client is not a member";
    }
    if (group === undefined) return null;
    if (group.memberCount > working.length) return "a dead client is still a member";
    if (working.length === 0) return group.isEmpty ? null : "the group is not empty";
    if (group.state !== "Stable") return "the group is not stable";
    if (group.pendingMembers.size > 0) return "a pending member remains";
    const owned = working.flatMap(({ tokens }) => tokens ?? []).sort();
    return owned.join() === TOKENS.join() ? null : "the tokens are not assigned exactly once";
  }
}
