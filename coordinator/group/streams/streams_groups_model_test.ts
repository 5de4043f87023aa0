import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { patchMethod } from "../../../lib/testing/patches.ts";
import { testModelBug } from "../../../lib/testing/planted_bugs.ts";
import { seeds } from "../../../lib/testing/runs.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { TaskOwners } from "./task_owners.ts";
import type { TaskIds } from "./tasks.ts";
import { assertLoadableByKafka } from "./testing/kafka_replay.ts";
import { TestStreamsGroups } from "./testing/test_streams_groups.ts";
import { joinFields, topicInfo, topologyOf } from "./testing/topologies.ts";

const HISTORIES = 20;
const EVENTS = 150;
const SESSION_MS = 45_000;
const CONVERGENCE_ROUNDS = 12;
const REJOIN_ERRORS = ["FENCED_MEMBER_EPOCH", "UNKNOWN_MEMBER_ID", "UNRELEASED_INSTANCE_ID"];

/** Subtopology 0 is stateless and has a task per source partition. Subtopology 1 has 3 tasks. */
const TOPOLOGY = topologyOf({ sourceTopics: ["in"], repartitionSinkTopics: ["words"] }, {
  repartitionSourceTopics: [topicInfo("words", { partitions: 3 })],
  stateChangelogTopics: [topicInfo("counts")],
});

type TaskLists = Record<
  "activeTasks" | "standbyTasks",
  { subtopologyId: string; partitions: number[] }[]
>;
const NO_TASKS: TaskLists = { activeTasks: [], standbyTasks: [] };

const namesOf = (tasks: readonly TaskIds[]) =>
  tasks.flatMap(({ subtopologyId, partitions }) => partitions.map((p) => `${subtopologyId}_${p}`));

/** Converts state to JSON values, so that absent fields and the order of map entries do not matter. */
function plain(state: object): unknown {
  return JSON.parse(JSON.stringify(state, (_, value) => {
    if (value instanceof Map) return Object.fromEntries(value);
    if (value instanceof Set) return [...value].sort();
    return typeof value === "bigint" ? String(value) : value;
  }));
}

/** A stream thread. It runs the tasks of a response only when it applies them, in a later event. */
class Thread {
  epoch = 0;
  running = NO_TASKS;
  received = NO_TASKS;
  private joins = 0;

  constructor(private readonly name: string, readonly processId: string) {}

  get memberId(): string {
    return `${this.name}-${this.joins}`;
  }

  /** The first thread of each process is a static member. */
  get instanceId(): string | null {
    return this.name.endsWith("1") ? this.name : null;
  }

  /** A restarted thread has a new member ID, and a fenced one keeps its ID. */
  reset(restarts: boolean): void {
    if (restarts) this.joins++;
    this.epoch = 0;
    this.running = this.received = NO_TASKS;
  }
}

class Model {
  private readonly random: SeededRandom;
  private readonly test: TestStreamsGroups;
  private readonly threads = ["a1", "a2", "b1", "b2", "c1"].map((id) => new Thread(id, id[0]));
  private standbyReplicas = 0;

  constructor(seed: number, private readonly seen: Set<string>) {
    this.random = new SeededRandom(Math.imul(seed, 0x9e3779b1));
    this.test = new TestStreamsGroups({
      "group.streams.initial.rebalance.delay.ms": String(this.below(2) * 3_000),
      "group.streams.assignment.interval.ms": String(this.below(2) * 1_000),
    });
  }

  private below(limit: number): number {
    return Math.floor(this.random.fraction() * limit);
  }

  run(): void {
    this.test.setTopic("in", 2);
    for (let i = 0; i < EVENTS; i++) {
      this.step(this.threads[this.below(this.threads.length)]);
      this.checkExclusiveOwnership();
    }
    this.converge();
    this.checkReload();
    this.test.advance(SESSION_MS);
    this.test.runtime.run(this.test.shard.delete(["group"]));
    assertLoadableByKafka(this.test.runtime.records);
    this.test.compact();
    assertEquals(this.test.runtime.records.filter(({ value }) => value !== null), []);
  }

  private step(thread: Thread): void {
    const { test } = this;
    const roll = this.below(100);
    if (roll < 50) this.heartbeat(thread);
    else if (roll < 56) this.loseResponses(thread);
    else if (roll < 76) thread.running = thread.received;
    else if (roll < 82) test.advance(this.below(4) === 0 ? 20_000 : 1_000);
    else if (roll < 84) this.leave(thread);
    else if (roll < 86) thread.reset(true);
    else if (roll < 92) test.createMissingTopics();
    else if (roll < 94) test.setTopic("in", test.partitionCount("in") + 1);
    else if (roll < 95) test.setTopic("counts", 0);
    else if (roll < 98) this.checkReload();
    else {
      test.runtime.rejectNext = new KafkaError("MESSAGE_TOO_LARGE");
      this.heartbeat(thread);
      test.runtime.rejectNext = null;
    }
  }

  private heartbeat(thread: Thread, losesResponse = false): void {
    const { memberId, epoch: memberEpoch, processId, instanceId, running } = thread;
    try {
      const response = this.test.heartbeat(
        memberEpoch === 0
          ? { ...joinFields(memberId, TOPOLOGY), processId, instanceId }
          : { memberId, memberEpoch, instanceId, ...running, warmupTasks: [] },
      );
      this.seen.add(this.test.group.stateName);
      if (losesResponse) return;
      thread.epoch = response.memberEpoch!;
      const { activeTasks, standbyTasks } = response;
      if (activeTasks) thread.received = { activeTasks, standbyTasks } as TaskLists;
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      this.seen.add(error.errorName);
      if (error.errorName === "MESSAGE_TOO_LARGE") return;
      assert(REJOIN_ERRORS.includes(error.errorName), error.message);
      thread.reset(false);
    }
  }

  /** A thread that misses more than one epoch is fenced. */
  private loseResponses(thread: Thread): void {
    for (let count = 1 + this.below(3); count > 0; count--) {
      this.heartbeat(thread, true);
      this.test.createMissingTopics();
    }
  }

  private leave(thread: Thread): void {
    const { memberId, instanceId } = thread;
    const memberEpoch = instanceId === null ? -1 : -2;
    thread.reset(true);
    if (this.isMember(memberId)) this.test.heartbeat({ memberId, instanceId, memberEpoch });
  }

  private isMember(memberId: string): boolean {
    return this.test.shard.groups.find("group")?.hasMember(memberId) === true;
  }

  /** A fenced thread may still run tasks, but it can no longer commit. */
  private checkExclusiveOwnership(): void {
    const claims = this.threads.filter(({ memberId }) => this.isMember(memberId)).flatMap(
      (thread) => {
        const active = namesOf(thread.running.activeTasks);
        const all = active.concat(namesOf(thread.running.standbyTasks));
        return active.concat(all.map((task) => `${task} in ${thread.processId}`));
      },
    );
    assertEquals(claims.length, new Set(claims).size, `a task is held twice: ${claims}`);
  }

  /** The replayed log, compacted or not, must give the live state. */
  private checkReload(): void {
    const { test } = this;
    const stateOf = () => {
      if (test.shard.groups.find("group") === undefined) return null;
      const { cache: _, ...state } = test.group;
      return plain({ ...state, metadataRefresh: null });
    };
    const before = stateOf();
    assertLoadableByKafka(test.runtime.records);
    if (this.below(2) === 0) test.compact();
    assertLoadableByKafka(test.runtime.records);
    this.standbyReplicas = this.below(3);
    test.restart({ "group.streams.num.standby.replicas": String(this.standbyReplicas) });
    assertEquals(stateOf(), before);
  }

  private converge(): void {
    for (let round = 0; round < CONVERGENCE_ROUNDS + SESSION_MS / 5_000; round++) {
      for (const thread of this.threads) {
        this.heartbeat(thread);
        thread.running = thread.received;
        this.checkExclusiveOwnership();
      }
      this.test.createMissingTopics();
      this.test.advance(5_000);
    }
    assertEquals([this.test.group.stateName, this.test.group.memberCount], ["Stable", 5]);
    const active = this.threads.map(({ running }) => namesOf(running.activeTasks));
    assertEquals(active.flat().length, this.test.partitionCount("in") + 3);
    const standbys = this.threads.flatMap(({ running }) => namesOf(running.standbyTasks));
    assertEquals(standbys.length, 3 * this.standbyReplicas);
  }
}

function runHistories(seen: Set<string>): void {
  for (const seed of seeds(HISTORIES)) {
    try {
      new Model(seed, seen).run();
    } catch (error) {
      if (error instanceof Error) error.message = `seed ${seed}: ${error.message}`;
      throw error;
    }
  }
}

Deno.test("streams group model: no task is held twice, all are eventually assigned, and replay gives the live state", () => {
  const seen = new Set<string>();
  runHistories(seen);
  const states = ["NotReady", "Assigning", "Reconciling", "Stable"];
  const errors = [...REJOIN_ERRORS, "MESSAGE_TOO_LARGE"];
  assertEquals(seen, new Set([...states, ...errors]));
});

testModelBug("streams group model: detects a task that is assigned before it is revoked", {
  plant: patchMethod(TaskOwners, "isAvailable", () => () => true),
  seedsMax: HISTORIES,
  run: (seed) => new Model(seed, new Set()).run(),
});
