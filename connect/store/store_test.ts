import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { connectorRecord, decodeConnector } from "./config_records.ts";
import {
  activeTasks,
  type StoredConnector,
  withConfig,
  withRestart,
  withTargetState,
  withTopicsReset,
} from "./connector.ts";
import { connectorOfOffsetKey, OffsetPartition, offsetRecord } from "./offset_records.ts";
import { activeTopicRecord, StatusPartition, taskStatusRecord } from "./status_records.ts";
import { UnreadableRecordError } from "./versioned_json.ts";

function configure(all: Map<string, StoredConnector>, name: string, taskCount: number) {
  const owner = { principal: { type: "User", name: "alice" }, host: "10.0.0.1" };
  const spec = {
    name,
    type: "source",
    pluginVersion: "1",
    config: { name },
    owner,
    taskCount,
  } as const;
  const connector = withConfig(all, spec, { id: `id-${name}`, targetState: "RUNNING" });
  all.set(name, connector);
  return connector;
}

const partitionsOf = ({ tasks }: StoredConnector) => tasks.map(({ partition }) => partition);
const generationsOf = ({ tasks }: StoredConnector) => tasks.map(({ generation }) => generation);

Deno.test("placement: new tasks get the least used partitions, and existing tasks stay", () => {
  const all = new Map();
  assertEquals(partitionsOf(configure(all, "a", 2)), [0, 1]);
  assertEquals(partitionsOf(configure(all, "b", 2)), [2, 3]);
  assertEquals(partitionsOf(configure(all, "a", 3)), [0, 1, 4]);
  const shrunk = configure(all, "a", 1);
  assertEquals([partitionsOf(shrunk), shrunk.taskIdsUsed], [[0], 3]);
  assertEquals(partitionsOf(configure(all, "c", 24)).slice(-3), [24, 0, 1]);
});

Deno.test("generations: grow on a config change, a restart and a start after a stop", () => {
  const all = new Map();
  configure(all, "a", 2);
  const restarted = withRestart(configure(all, "a", 2), [1]);
  assertEquals(generationsOf(restarted), [2, 3]);
  const resumed = withTargetState(withTargetState(restarted, "PAUSED"), "RUNNING");
  assertEquals(generationsOf(resumed), [2, 3]);
  const stopped = withTargetState(resumed, "STOPPED");
  assertEquals(generationsOf(withTargetState(stopped, "PAUSED")), [4, 4]);
  all.set("a", stopped);
  assertEquals(configure(all, "a", 2).targetState, "STOPPED");
});

Deno.test("target state: a connector that is paused after a stop has no tasks until it resumes", () => {
  const running = configure(new Map(), "a", 2);
  assertEquals(activeTasks(withTargetState(running, "PAUSED")).length, 2);
  const idle = withTargetState(withTargetState(running, "STOPPED"), "PAUSED");
  assertEquals(activeTasks(idle).length, 0);
  assertEquals(activeTasks(withTargetState(idle, "RUNNING")).length, 2);
});

Deno.test("config records: version 1 stays readable, and other records are rejected", () => {
  const text = '{"version":1,"id":"id-a","targetState":"RUNNING","generation":1,"taskIdsUsed":1,' +
    '"topicsEpoch":0,"name":"a","type":"source","pluginVersion":"1","config":{"name":"a"},' +
    '"owner":{"principal":{"type":"User","name":"alice"},"host":"10.0.0.1"},' +
    '"tasks":[{"partition":0,"generation":1,"isRestart":false}]}';
  const connector = configure(new Map(), "a", 1);
  assertEquals(connectorRecord("a", connector), { key: "connector-a", value: text });
  assertEquals(decodeConnector("a", text), connector);
  const invalid = [
    text.replace('"version":1', '"version":2'),
    text.replace('"partition":0', '"partition":25'),
    text.replace('"owner"', '"other"'),
    text.slice(1),
  ];
  for (const each of invalid) assertThrows(() => decodeConnector("a", each), UnreadableRecordError);
  assertThrows(() => decodeConnector("b", text), UnreadableRecordError);
});

Deno.test("statuses: those of an earlier generation, epoch or connector are obsolete", () => {
  const connector = configure(new Map(), "a", 1);
  const state = new StatusPartition(0);
  const identity = { connector: "a", connectorId: connector.id };
  const task = { task: 0, generation: 1, state: "RUNNING", nodeId: 1, workerId: "h:1" } as const;
  state.apply(taskStatusRecord({ ...identity, ...task }));
  state.apply(activeTopicRecord({ ...identity, topicsEpoch: 0, topic: "t" }));
  assertEquals(state.taskStatus(connector, 0)?.state, "RUNNING");
  assertEquals(state.activeTopics(connector), ["t"]);
  assertEquals(state.taskStatus(withRestart(connector, [0]), 0), null);
  assertEquals(state.taskStatus({ ...connector, id: "recreated" }, 0), null);
  assertEquals(state.activeTopics(withTopicsReset(connector)), []);

  const deletedKeys = (next: StoredConnector) =>
    state.tombstones(new Map([["a", next]])).map(({ key }) => key);
  assertEquals(deletedKeys(connector), []);
  assertEquals(deletedKeys(withTargetState(connector, "STOPPED")), ["task-0:a"]);
  assertEquals(deletedKeys(withTopicsReset(connector)), ["topic-t:a"]);
  for (const tombstone of state.tombstones(new Map())) state.apply(tombstone);
  assertEquals([state.taskStatus(connector, 0), state.activeTopics(connector)], [null, []]);
});

Deno.test("offsets: keep large integers, ignore key order, and stay separate by connector", () => {
  const state = new OffsetPartition();
  const offset = { lsn: 2n ** 63n - 1n, even: 2n ** 53n + 2n, small: 7, ratio: 0.5 };
  state.apply(offsetRecord("a", { partition: { x: 1, y: 2 }, offset: { lsn: 1 } }));
  state.apply(offsetRecord("a", { partition: { y: 2, x: 1 }, offset }));
  const other = offsetRecord('a","b', { partition: { x: 1 }, offset: { lsn: 3 } });
  state.apply(other);
  assertEquals(state.offsets("a"), [{ partition: { x: 1, y: 2 }, offset }]);
  assertEquals(connectorOfOffsetKey(other.key), 'a","b');
  assertEquals(connectorOfOffsetKey('["\\u0061",{}]'), null);
  state.apply(offsetRecord("a", { partition: { x: 1, y: 2 }, offset: null }));
  assert(state.offset("a", { x: 1, y: 2 }) === null);
});
