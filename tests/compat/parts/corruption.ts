/**
 * `corruption`: indexes, snapshots and checkpoints are missing, truncated or garbage. Apache Kafka
 * and Takhin start on copies of the same corrupt partitions, after a graceful shutdown and after a
 * kill.
 *
 * For corruption that affects a whole log directory, a table lists Kafka's outcome, and Takhin's if
 * it differs. Every run checks Takhin against the table; `COMPAT_AGAINST=kafka` checks Kafka.
 */
import { ClusterClient } from "../../../client/cluster.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { EARLIEST, LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { ErrorCode, errorName, KafkaError } from "../../../protocol/errors.ts";
import { ListOffsets } from "../../../protocol/messages/02_list_offsets.ts";
import { messageOf } from "../../../sdk/runtime/thrown.ts";
import { startKafka, startTakhin } from "../../support/processes/running_node.ts";
import { readPartition } from "../../support/records.ts";
import { addTopics } from "../../support/topics.ts";
import { type Copy, openModifiedCopy, siteOf, type Start } from "../directories/modified_copy.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireSame } from "../report.ts";
import { brokerName, isKafka, startBrokerUnderTest } from "../tested_broker.ts";

const CONFIG = { "log.initial.task.delay.ms": "1000" };

const RECORDS = 500;
/** The interval between record timestamps. A segment holds 100 records. */
const STEP_MS = 100;
const FIRST_MS = 1_700_000_000_000;
/** The ListOffsets timestamp that selects the record with the largest timestamp (KIP-734). */
const MAX_TIMESTAMP = -3;
const TOPIC_CONFIG = { "segment.ms": "10000", "index.interval.bytes": "200" };

const garbage = (length: number) => new Uint8Array(length).fill(0xa5);

type FileChange = (path: string) => Promise<void>;

const remove: FileChange = (path) => Deno.remove(path);
const empty: FileChange = (path) => Deno.writeFile(path, new Uint8Array());
const zero: FileChange = async (path) =>
  Deno.writeFile(path, new Uint8Array((await Deno.stat(path)).size));
const overwriteWithGarbage: FileChange = async (path) =>
  Deno.writeFile(path, garbage((await Deno.stat(path)).size));
const appendGarbage: FileChange = (path) => Deno.writeFile(path, garbage(3), { append: true });
const write = (text: string): FileChange => (path) => Deno.writeTextFile(path, text);

type DirectoryChange = (directory: string) => Promise<void>;

/**
 * Changes the files with this suffix: all of them, or those at the given positions in sorted order.
 */
const each =
  (suffix: string, change: FileChange, ...positions: number[]): DirectoryChange =>
  async (
    directory,
  ) => {
    const names = systemFiles.list(directory).map(({ name }) => name)
      .filter((name) => name.endsWith(suffix)).sort();
    const chosen = positions.length === 0
      ? names
      : positions.map((position) => names.at(position)!);
    for (const name of chosen) await change(joinPath(directory, name));
  };
const add = (name: string, bytes: Uint8Array): DirectoryChange => (directory) =>
  Deno.writeFile(joinPath(directory, name), bytes);

/** A topic in which a segment's log file is deleted but its indexes remain. */
const RECORDS_LOST = "orphaned-index";

/** Kafka fails to start with this corruption, so only Takhin gets it. */
const STOPS_KAFKA = "txnindex-garbage";

/** Corruption of a single partition, by topic name. */
const PARTITIONS: Readonly<Record<string, DirectoryChange>> = {
  "none": () => Promise.resolve(),
  "index-missing": each(".index", remove, 1),
  "index-missing-active": each(".index", remove, -1),
  "index-longer": each(".index", appendGarbage, 1),
  "index-garbage": each(".index", overwriteWithGarbage, 1),
  "index-zeros": each(".index", zero, 1),
  "index-empty": each(".index", empty, 1),
  "index-all-garbage": each(".index", overwriteWithGarbage),
  "timeindex-missing": each(".timeindex", remove, 1),
  "timeindex-missing-active": each(".timeindex", remove, -1),
  "timeindex-longer": each(".timeindex", appendGarbage, 1),
  "timeindex-garbage": each(".timeindex", overwriteWithGarbage, 1),
  "timeindex-zeros": each(".timeindex", zero, 1),
  "timeindex-empty": each(".timeindex", empty, 1),
  "indexes-missing": (directory) => each("index", remove)(directory),
  "snapshots-missing": each(".snapshot", remove),
  "snapshots-garbage": each(".snapshot", overwriteWithGarbage),
  "snapshots-empty": each(".snapshot", empty),
  "snapshots-truncated": each(".snapshot", (path) => Deno.truncate(path, 20)),
  [STOPS_KAFKA]: add(`${"0".repeat(20)}.txnindex`, garbage(34)),
  "txnindex-short": add(`${"0".repeat(20)}.txnindex`, garbage(10)),
  "epochs-missing": each("leader-epoch-checkpoint", remove),
  "epochs-empty": each("leader-epoch-checkpoint", empty),
  "epochs-too-far": each("leader-epoch-checkpoint", write("0\n2\n0 0\n3 100000\n")),
  "temporary-files": async (directory) => {
    await add("leader-epoch-checkpoint.tmp", garbage(7))(directory);
    await add("partition.metadata.tmp", garbage(7))(directory);
    await add(`${"0".repeat(18)}77.snapshot.tmp`, garbage(7))(directory);
  },
  [RECORDS_LOST]: each(".log", remove, 1),
  "unknown-file": add("readme.txt", garbage(10)),
};

/** Whether the node serves all partitions, serves only some, or fails to start. */
type Outcome = "serves all" | "serves some" | "fails to start";

interface DirectoryCorruption {
  readonly change: (logDir: string) => Promise<void>;
  readonly kafka: Outcome;
  /** Set if Takhin's outcome differs. Each such difference is documented. */
  readonly takhin?: Outcome;
}

const inFile = (name: string, change: FileChange) => (logDir: string) =>
  change(joinPath(logDir, name));

/** Changes a file of the first test partition in the log directory. */
const inPartition = (name: string, change: FileChange) => (logDir: string) => {
  const isTestPartition = (directory: string) =>
    Object.keys(PARTITIONS).some((topic) => directory === `${topic}-0`);
  const directory = systemFiles.list(logDir).map(({ name }) => name).find(isTestPartition)!;
  return change(joinPath(joinPath(logDir, directory), name));
};

const without = (line: RegExp): FileChange => async (path) =>
  Deno.writeTextFile(path, (await Deno.readTextFile(path)).replace(line, ""));

const HALF_WRITTEN = "0\n70\nnone 0 500\n";
const CHECKPOINTS = [
  "recovery-point-offset-checkpoint",
  "log-start-offset-checkpoint",
  "replication-offset-checkpoint",
  "cleaner-offset-checkpoint",
];

/** Corruption of the second log directory. The first stays intact. */
const DIRECTORIES: Readonly<Record<string, DirectoryCorruption>> = {
  ...Object.fromEntries(CHECKPOINTS.flatMap((name): [string, DirectoryCorruption][] => [
    [
      `${name} half written`,
      { change: inFile(name, write(HALF_WRITTEN)), kafka: "serves some", takhin: "serves all" },
    ],
    [`${name} missing`, { change: inFile(name, remove), kafka: "serves all" }],
  ])),
  "all checkpoints empty, with half-written temporary files": {
    kafka: "serves all",
    change: async (logDir) => {
      for (const name of CHECKPOINTS) {
        await inFile(name, empty)(logDir);
        await Deno.writeTextFile(joinPath(logDir, `${name}.tmp`), HALF_WRITTEN);
      }
      await Deno.writeTextFile(joinPath(logDir, "meta.properties.tmp"), "version=");
    },
  },
  "clean shutdown file garbage": {
    change: inFile(".kafka_cleanshutdown", overwriteWithGarbage),
    kafka: "serves all",
  },
  "clean shutdown file empty": {
    change: inFile(".kafka_cleanshutdown", empty),
    kafka: "serves all",
  },
  "meta.properties garbage": {
    change: inFile("meta.properties", overwriteWithGarbage),
    kafka: "fails to start",
    takhin: "serves all",
  },
  "meta.properties missing": {
    change: inFile("meta.properties", remove),
    kafka: "fails to start",
    takhin: "serves all",
  },
  "meta.properties without cluster.id": {
    change: inFile("meta.properties", without(/^cluster\.id=.*$/m)),
    kafka: "serves some",
    takhin: "serves all",
  },
  "partition.metadata garbage": {
    change: inPartition("partition.metadata", overwriteWithGarbage),
    kafka: "serves some",
    takhin: "serves all",
  },
  "leader-epoch-checkpoint half written": {
    change: inPartition("leader-epoch-checkpoint", write(HALF_WRITTEN)),
    kafka: "serves some",
    takhin: "serves all",
  },
};

/** The number of directory cases that run at small size. */
const DIRECTORIES_SMALL = 4;

export async function corruption(report: Report): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("corruption"));
  const intact = joinPath(directory, "intact");
  const created = await report.check(
    "log directories with test topics are created",
    () => createTestData(intact),
  );
  if (!created) return;
  const open = <T>(
    start: Start,
    change: (copy: Copy) => Promise<unknown>,
    inspect: (client: ClusterClient) => Promise<T>,
  ) =>
    openModifiedCopy({
      start,
      config: CONFIG,
      from: intact,
      to: joinPath(directory, start.name),
      change,
      inspect,
    });
  for (const isClean of report.sample([true, false], 1, (isClean) => isClean ? "stop" : "kill")) {
    const name = `corrupt partitions are readable ${
      isClean ? "after a graceful shutdown" : "after a kill"
    }`;
    await report.check(name, async () => {
      return requireRead(
        await open(startKafka, (copy) => corruptPartitions(copy, isClean, STOPS_KAFKA), inspect),
        await open(startTakhin, (copy) => corruptPartitions(copy, isClean), inspect),
      );
    });
  }
  const names = report.sample(Object.keys(DIRECTORIES), DIRECTORIES_SMALL);
  for (const name of names) {
    const { change, kafka, takhin = kafka } = DIRECTORIES[name];
    const expected = isKafka ? kafka : takhin;
    await report.check(`${name}: ${brokerName} ${expected}`, async () => {
      const outcome = await open(
        startBrokerUnderTest,
        ({ logDirs }) => change(logDirs[1]),
        probeOutcome,
      )
        .catch((error) => {
          if (messageOf(error).includes("exited without printing")) return "fails to start";
          throw error;
        });
      requireSame(outcome, expected, "outcome");
    });
  }
}

async function corruptPartitions(
  { logDirs, find }: Copy,
  isClean: boolean,
  except?: string,
): Promise<void> {
  for (const [topic, change] of Object.entries(PARTITIONS)) {
    if (topic !== except) await change(find(`${topic}-0`));
  }
  if (isClean) return;
  for (const logDir of logDirs) await Deno.remove(joinPath(logDir, ".kafka_cleanshutdown"));
}

/**
 * Takhin must return the same results as for the intact topic, which Kafka does not always do. If
 * records were deleted, Takhin must return an error, whereas Kafka skips them.
 */
function requireRead(theirs: QueryResults, ours: QueryResults): string {
  const intact = ours.get("none")!;
  requireSame(intact, theirs.get("none")!, "the intact topic");
  const kafkaErrors: string[] = [];
  for (const [topic, results] of ours) {
    const expected = topic === RECORDS_LOST ? "CORRUPT_MESSAGE" : intact;
    requireSame(results, expected, topic);
    if (theirs.get(topic) !== expected) kafkaErrors.push(topic);
  }
  return `Kafka returns incorrect results for ${kafkaErrors.join(", ")}`;
}

async function probeOutcome(client: ClusterClient): Promise<Outcome> {
  for (const topic of Object.keys(PARTITIONS)) {
    const { partitions } = await client.topic(topic);
    if (partitions[0].leaderId < 0) return "serves some";
    try {
      await readPartition(client, topic, 0, 0);
    } catch (error) {
      if (error instanceof KafkaError && error.errorName === "KAFKA_STORAGE_ERROR") {
        return "serves some";
      }
      throw error;
    }
  }
  return "serves all";
}

async function createTestData(directory: string): Promise<void> {
  await using node = await startTakhin(await siteOf(directory, CONFIG));
  const client = new ClusterClient({ bootstrapServers: node.bootstrap, clientId: "corruption" });
  await addTopics(client, Object.keys(PARTITIONS).map((name) => ({ name, configs: TOPIC_CONFIG })));
  for (const topic of Object.keys(PARTITIONS)) {
    const producer = new Producer(client, { topic });
    await producer.start();
    for (let i = 0; i < RECORDS; i++) {
      const value = new TextEncoder().encode(`${topic} ${i} ${"~".repeat(50)}`);
      await producer.send({ value, timestamp: FIRST_MS + i * STEP_MS }, 0);
      if (i % 5 === 4) await producer.flush();
    }
    await producer.flush();
  }
  client.close();
  await node.stop();
}

/** The query results, by topic. */
type QueryResults = ReadonlyMap<string, string>;

async function inspect(client: ClusterClient): Promise<QueryResults> {
  const results = new Map<string, string>();
  for (const topic of Object.keys(PARTITIONS)) {
    try {
      results.set(topic, await queryTopic(client, topic));
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      results.set(topic, error.errorName);
    }
  }
  return results;
}

/** Fetches from a range of offsets and looks up a range of timestamps. */
async function queryTopic(client: ClusterClient, topic: string): Promise<string> {
  const start = await listOffset(client, topic, 0, EARLIEST);
  const end = await listOffset(client, topic, 0, LATEST);
  const found: string[] = [`from ${start} to ${end}`];
  for (let offset = start; offset < end; offset += 61) {
    const records = await readPartition(client, topic, 0, offset);
    found.push(`${records.length} records from offset ${records[0]?.offset}`);
  }
  const byTime = (time: number) => offsetAt(client, topic, time);
  for (let i = -1; i <= RECORDS; i += 37) {
    found.push(`time ${i} at ${await byTime(FIRST_MS + i * STEP_MS)}`);
  }
  found.push(`max timestamp at ${await byTime(MAX_TIMESTAMP)}`);
  return found.join("\n");
}

/**
 * Returns the offset for a timestamp, or the error name. Sends a single request to avoid the
 * client's retries.
 */
async function offsetAt(client: ClusterClient, topic: string, timestamp: number): Promise<string> {
  const { topics } = await client.sendToLeader(topic, 0, ListOffsets, {
    replicaId: -1,
    topics: [{ name: topic, partitions: [{ partitionIndex: 0, timestamp }] }],
  });
  const [{ errorCode, offset }] = topics[0].partitions;
  return errorCode === ErrorCode.NONE ? String(offset) : errorName(errorCode);
}
