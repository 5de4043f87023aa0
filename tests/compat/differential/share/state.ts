/** The share coordinator: FindCoordinator for share keys, and APIs 83 to 87. */
import { FindCoordinator } from "../../../../protocol/messages/10_find_coordinator.ts";
import { InitializeShareGroupState } from "../../../../protocol/messages/83_initialize_share_group_state.ts";
import { ReadShareGroupState } from "../../../../protocol/messages/84_read_share_group_state.ts";
import { WriteShareGroupState } from "../../../../protocol/messages/85_write_share_group_state.ts";
import { DeleteShareGroupState } from "../../../../protocol/messages/86_delete_share_group_state.ts";
import { ReadShareGroupStateSummary } from "../../../../protocol/messages/87_read_share_group_state_summary.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { LATEST } from "../groups/levels.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { UNKNOWN_ID } from "../target.ts";
import { Queue, SHARE } from "./setup.ts";

const STATE_APIS = {
  initialize: InitializeShareGroupState,
  read: ReadShareGroupState,
  write: WriteShareGroupState,
  delete: DeleteShareGroupState,
  summary: ReadShareGroupStateSummary,
};
type Operation = keyof typeof STATE_APIS;
const OPERATIONS = Object.keys(STATE_APIS) as Operation[];

/** The versions of WriteShareGroupState and ReadShareGroupStateSummary. */
const LEVELS = [0, 1];
const AVAILABLE = 0;
const ACKNOWLEDGED = 2;
const ARCHIVING = 3;
const ARCHIVED = 4;

type Range = readonly [first: number, last: number, state: number, count: number];

function batches(...ranges: Range[]) {
  return {
    stateBatches: ranges.map(([firstOffset, lastOffset, deliveryState, deliveryCount]) => ({
      firstOffset,
      lastOffset,
      deliveryState,
      deliveryCount,
    })),
  };
}

/** The state of a group that exists only in the share coordinator. */
class State {
  private constructor(
    readonly client: ScenarioClient,
    readonly groupId: string,
    readonly topicId: string,
  ) {}

  static async create(client: ScenarioClient): Promise<State> {
    // Creating a queue waits until the share coordinators know the topic.
    const { topicId } = await Queue.create(client, { partitions: 4 });
    return new State(client, client.unique("with:colon"), topicId);
  }

  /** Sends a request for partition 0. The encoder omits the fields that the API lacks. */
  send(operation: Operation, label: string, fields: object = {}, request: object = {}) {
    const { client, groupId, topicId } = this;
    const partitions = [{ partition: 0, stateEpoch: 5, leaderEpoch: 3, startOffset: 0, ...fields }];
    const api = STATE_APIS[operation] as typeof WriteShareGroupState;
    return client.send(label, api, { groupId, topics: [{ topicId, partitions }], ...request });
  }

  /** A read with the stored leader epoch fences no leader. */
  async show(label: string): Promise<void> {
    const { client, groupId, topicId } = this;
    const topics = [{ topicId, partitions: [{ partition: 0, leaderEpoch: -1 }] }];
    const { results } = await client.send(label, ReadShareGroupStateSummary, { groupId, topics });
    await this.send("read", label, { leaderEpoch: results[0]?.partitions[0].leaderEpoch ?? 0 });
  }
}

async function findCoordinator(client: ScenarioClient): Promise<void> {
  const keys = [
    `g:${UNKNOWN_ID}:0`,
    `g:h:${UNKNOWN_ID}:7`,
    `:${UNKNOWN_ID}:0`,
    ` :${UNKNOWN_ID}:0`,
    `g:${UNKNOWN_ID}:-1`,
    `g:${UNKNOWN_ID}:x`,
    `g:${UNKNOWN_ID}:2147483648`,
    `g:${UNKNOWN_ID}:`,
    `g:${UNKNOWN_ID}`,
    "g:topic:0",
    "g::0",
    "",
  ];
  for (const key of keys) {
    await client.sendAllVersions(
      `"${key}"`,
      FindCoordinator,
      (version) => ({ keyType: SHARE, ...(version < 4 ? { key } : { coordinatorKeys: [key] }) }),
      { from: 1 },
    );
  }
  await client.send("all", FindCoordinator, { keyType: SHARE, coordinatorKeys: keys });
}

async function validation(client: ScenarioClient): Promise<void> {
  const state = await State.create(client);
  const { topicId } = state;
  const partitions = [{ partition: 1 }, { partition: 2 }, { partition: 9 }];
  for (const operation of [...OPERATIONS.slice(1), "initialize"] as const) {
    await state.send(operation, "uninitialized");
  }
  for (const operation of OPERATIONS) {
    const send = (label: string, request: object) => state.send(operation, label, {}, request);
    await send("empty group id", { groupId: "" });
    await send("no topics", { topics: [] });
    await send("no partitions", { topics: [{ topicId, partitions: [] }] });
    await send("one topic without partitions", {
      topics: [{ topicId, partitions }, { topicId: UNKNOWN_ID, partitions: [] }],
    });
    await send("unknown topic", { topics: [{ topicId: UNKNOWN_ID, partitions }] });
    await send("several partitions", { topics: [{ topicId, partitions }] });
    await state.send(operation, "negative partition", { partition: -1 });
    await state.send(operation, "negative epochs", { leaderEpoch: -2, stateEpoch: -2 });
    await state.send(operation, "negative state epoch", { stateEpoch: -1 });
  }
}

async function epochs(client: ScenarioClient): Promise<void> {
  const state = await State.create(client);
  const steps: [Operation, object][] = [
    ["initialize", { startOffset: -1 }],
    ["initialize", { stateEpoch: 4 }],
    ["initialize", { startOffset: 10 }],
    ["read", {}],
    ["read", { leaderEpoch: 2 }],
    ["summary", { leaderEpoch: 2 }],
    ["summary", { leaderEpoch: 9 }],
    ["write", { leaderEpoch: 2 }],
    ["write", { stateEpoch: 4 }],
    ["write", { leaderEpoch: 2, stateEpoch: 4 }],
    ["write", { leaderEpoch: -1, stateEpoch: -1, startOffset: 11 }],
    ["write", { leaderEpoch: 4, stateEpoch: 6, startOffset: 12 }],
    ["write", { startOffset: 13 }],
    ["read", { leaderEpoch: 7 }],
    ["write", { stateEpoch: 6, leaderEpoch: 4 }],
    ["initialize", { stateEpoch: 8, startOffset: 2 }],
    ["read", { leaderEpoch: 1 }],
    ["initialize", { stateEpoch: -1, startOffset: 3 }],
    ["delete", {}],
    ["delete", {}],
    ["initialize", { stateEpoch: 1 }],
    ["read", { leaderEpoch: 0 }],
  ];
  for (const [i, [operation, fields]] of steps.entries()) {
    await state.send(operation, `step ${i}`, fields);
    await state.show(`after step ${i}`);
  }
}

async function merging(client: ScenarioClient): Promise<void> {
  const state = await State.create(client);
  await state.send("initialize", "first");
  await state.send("read", "without a leader epoch", { leaderEpoch: -1 });
  const writes: object[] = [
    { ...batches([0, 9, AVAILABLE, 1]), deliveryCompleteCount: 0 },
    { ...batches([3, 5, ACKNOWLEDGED, 1]), deliveryCompleteCount: 3 },
    batches([4, 7, AVAILABLE, 2]),
    batches([0, 9, AVAILABLE, 1]),
    batches([20, 29, ARCHIVED, 1], [10, 19, ARCHIVED, 1]),
    { startOffset: 5, deliveryCompleteCount: 20 },
    { startOffset: -1, ...batches([2, 6, ARCHIVED, 2]) },
    { startOffset: 3 },
    { startOffset: 5, deliveryCompleteCount: 2, ...batches([8, 12, ARCHIVING, 1]) },
    { startOffset: 25, ...batches([40, 40, ACKNOWLEDGED, 3]) },
    { startOffset: 50 },
  ];
  for (const [i, fields] of writes.entries()) {
    await state.send("write", `write ${i}`, fields);
    await state.show(`after write ${i}`);
  }
}

/** The writes span several snapshots. */
function randomWrites(seed: number): Scenario["run"] {
  return async (client) => {
    const state = await State.create(client);
    const random = new SeededRandom(seed);
    await state.send("initialize", "first");
    for (let i = 0, startOffset = 0; i < 25; i++, startOffset += random.below(3)) {
      const first = startOffset + random.below(20);
      const deliveryState = [AVAILABLE, ACKNOWLEDGED, ARCHIVED][random.below(3)];
      const range: Range = [first, first + random.below(8), deliveryState, 1 + random.below(3)];
      const fields = { startOffset, deliveryCompleteCount: i, ...batches(range) };
      await state.send("write", `write ${i}`, fields);
      await state.show(`after write ${i}`);
    }
  };
}

export const STATE: readonly Scenario[] = [
  { title: "share keys", levels: LATEST, run: findCoordinator },
  { title: "state validation", levels: LEVELS, run: validation },
  { title: "state epochs", levels: LEVELS, run: epochs },
  { title: "merging", levels: LEVELS, run: merging },
  ...[1, 2, 3, 4].map((seed) => ({
    title: `random writes ${seed}`,
    levels: LATEST,
    run: randomWrites(seed),
  })),
];
