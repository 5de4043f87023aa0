/**
 * Every sink, in every state, against every fault: each record that is in the topic afterward arrives, and none is
 * repeated beyond the sink's guarantee. All records have the same timestamp, so only their IDs can tell them apart.
 */
import { createTopics } from "../../../client/admin/create_topic.ts";
import type { Restore } from "../../../connect/data/restore.ts";
import { Catalog } from "../../../connect/plugins/catalog.ts";
import type { SinkConnector } from "../../../connect/plugins/plugin.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { PostgresServer, postgresTest } from "../../support/connect/postgres.ts";
import { SinkDatabase } from "../../support/connect/postgres_sink.ts";
import { TaskFixture } from "../../support/connect/task_fixture.ts";
import { startS3Server } from "../../support/s3_server.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { TestCluster } from "../../support/test_cluster.ts";
import { produceRecords } from "../../support/topics.ts";
import {
  COMMITTED,
  type Fault,
  FAULTS,
  LOST,
  NODE_CONFIGS,
  OTHER_TOPIC,
  type Stage,
  SURVIVING,
  TOPIC,
} from "./faults.ts";
import { MODES, SinkRun } from "./sink_run.ts";
import { type Servers, type Target, TARGETS } from "./targets.ts";

/** The records that are written after the fault, to the topic and to the other one. */
const ADDED = [10, 11, 12, 13];
const UNAFFECTED = [20, 21];

const SINKS = new Catalog().ofKind("connector").filter(({ type }) => type === "sink");

interface Case {
  readonly title: string;
  readonly run: SinkRun;
  readonly target: Target;
}

async function createCases(fault: Fault, nodes: TestCluster, servers: Servers): Promise<Case[]> {
  const cases: Case[] = [];
  for (const entry of SINKS) {
    for (const mode of MODES) {
      const name = `sink_${crypto.randomUUID().replaceAll("-", "")}`;
      const target = await TARGETS[entry.className](name, servers);
      const connector = await entry.load() as SinkConnector;
      const open = target.open ?? connector.open;
      const config = {
        ...target.config,
        ...fault.deletes && target.buffering,
        topics: `${TOPIC},${OTHER_TOPIC}`,
      };
      const fixture = servers.resources.use(
        new TaskFixture(nodes.clientOptions, name, [servers.directory]),
      );
      const run = new SinkRun(mode, fixture, { ...connector, open }, config);
      cases.push({ title: `${entry.className}, ${mode}`, run, target });
    }
  }
  return cases;
}

/** Returns how the target differs from what the sink promises. */
async function violationsOf(
  { run, target }: Case,
  fault: Fault,
  added: number[],
): Promise<string[]> {
  const ids = await target.ids();
  const hasBuffered = fault.deletes && run.mode !== "stopped";
  const earlier = hasBuffered ? [...COMMITTED, ...SURVIVING, ...LOST] : fault.retained;
  const mayRepeat = {
    "never": false,
    "if its offsets go back": fault.losesOffsets,
    "after any failure": fault.losesOffsets || run.mode === "interrupted",
  }[target.duplicates];
  const repeated = mayRepeat ? [] : ids.filter((id, index) => ids.indexOf(id) < index);
  const falseAlarms = fault.retained.includes(LOST[0]) ? run.problems : [];
  return [
    ...[...earlier, ...added].filter((id) => !ids.includes(id)).map((id) => `lacks ${id}`),
    ...repeated.map((id) => `repeats ${id}`),
    ...falseAlarms.map(({ code }) => `reports ${code}`),
  ];
}

async function runFault(fault: Fault, shared: Omit<Servers, "resources">): Promise<void> {
  const { replicas = [1] } = fault;
  await using nodes = await TestCluster.start(Math.max(...replicas), () => NODE_CONFIGS);
  await using resources = new AsyncDisposableStack();
  const admin = resources.use(new TaskFixture(nodes.clientOptions, "admin")).cluster;
  const topicOn = (name: string, brokerIds: readonly number[], policy = "delete") => ({
    name,
    assignments: [{ partitionIndex: 0, brokerIds: [...brokerIds] }],
    // An unclean election needs a leader that has written on its own.
    configs: [["cleanup.policy", policy], ["min.insync.replicas", "1"]] as const,
  });
  const offsets = topicOn("__consumer_offsets", [1], "compact");
  await createTopics(admin, [offsets, topicOn(TOPIC, replicas), topicOn(OTHER_TOPIC, [1])]);
  const write = (topic: string, ids: readonly number[]) => {
    const values = ids.map((id) => new TextEncoder().encode(`${id}`));
    return produceRecords(admin, topic, values.map((value) => ({ value, timestamp: 0 })));
  };
  const cases = await createCases(fault, nodes, { ...shared, resources });
  const forEachRun = (action: (run: SinkRun) => unknown) =>
    Promise.all(cases.map(({ run }) => action(run)));
  let lastRestore: Restore | undefined;
  let hasStarted = false;
  const restartFrom: Stage["restartFrom"] = async (disk, restore) => {
    const [node] = nodes.nodes;
    await forEachRun((run) => run.stop());
    node.broker!.abandon();
    node.files = disk;
    await nodes.startNode(node, NODE_CONFIGS);
    lastRestore = restore;
    if (hasStarted) await forEachRun((run) => run.restart(restore));
  };

  await write(TOPIC, COMMITTED);
  await forEachRun((run) => run.read(COMMITTED, "stopped"));
  await write(TOPIC, SURVIVING);
  const applyFault = await fault.prepare({ nodes, admin, restartFrom });
  await write(TOPIC, LOST);
  await forEachRun((run) => run.read([...SURVIVING, ...LOST], run.mode));
  hasStarted = true;
  await applyFault();
  const added = fault.deletes === "for good" ? [] : ADDED;
  if (added.length > 0) await write(TOPIC, added);
  await write(OTHER_TOPIC, UNAFFECTED);
  await forEachRun((run) => run.read([...added, ...UNAFFECTED], "stopped", lastRestore));

  const violations: string[] = [];
  for (const each of cases) {
    const found = await violationsOf(each, fault, [...added, ...UNAFFECTED]);
    if (found.length > 0) violations.push(`${each.title}: ${found.join(", ")}`);
  }
  assertEquals(violations, []);
}

Deno.test("sink rewinds: every sink in the catalog has a target", () => {
  assertEquals(SINKS.map(({ className }) => className), Object.keys(TARGETS).sort());
});

postgresTest("sink rewinds", async (t) => {
  await using postgres = await PostgresServer.start();
  await using connection = await postgres.connect();
  await using s3 = await startS3Server();
  await using directory = await TemporaryDirectory.create();
  const database = new SinkDatabase(postgres, connection);
  for (const [title, fault] of Object.entries(FAULTS)) {
    await t.step(title, () => runFault(fault, { database, s3, directory: directory.path }));
  }
});
