/** `snapshot create|verify|restore`: topics as they are at one moment, kept in a folder. */
import type { ClusterClient } from "../../client/cluster.ts";
import { restoreSnapshot } from "../../cluster/backup/restore.ts";
import { StoppedNode } from "../../cluster/backup/stopped_node.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { type NodeSettings, nodeSettings } from "../../config/node_settings.ts";
import { ConfigError } from "../../config/parse.ts";
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { type FileLock, lockFile } from "../../lib/fs/file_lock.ts";
import { errorCodeOf, systemFiles } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { DirectoryUnusableError, lockDirectory } from "../../storage/manager/log_directory.ts";
import { type MetaProperties, readMetaProperties } from "../../storage/manager/meta_properties.ts";
import { createSnapshot, SnapshotError, type SnapshotSource } from "../../storage/backup/create.ts";
import { DamagedPartitionError } from "../../storage/backup/trim_partition.ts";
import type { SnapshotTopic } from "../../storage/backup/manifest.ts";
import { verifySnapshot } from "../../storage/backup/verify.ts";
import { type Command, ExitCode, onlyArgument, PROGRAM } from "../command.ts";
import { CONFIG_OPTIONS, configFrom } from "../config/options.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { complain, printLine, Progress } from "../format/output.ts";
import { BrokerSource } from "../connection/snapshot_source.ts";
import { VERSION } from "../../lib/version.ts";

/** How long a broker is let alone before its files are looked at again, in milliseconds. */
const PAUSE_MS = 10;

/** The id of a node where `--node-id` says none, as of one that starts without any configuration. */
const DEFAULT_NODE_ID = 1;

const EXPECTED_ERRORS = [
  SnapshotError,
  DamagedPartitionError,
  MalformedFileError,
  DirectoryUnusableError,
];

/** Runs a command; what is to be expected of folders and brokers is said in one line. */
async function tellingFailures(run: () => Promise<number>): Promise<number> {
  try {
    return await run();
  } catch (error) {
    if (error instanceof ConfigError) {
      complain(`${PROGRAM}: ${error.message}`);
      return ExitCode.USAGE;
    }
    const isExpected = EXPECTED_ERRORS.some((expected) => error instanceof expected);
    if (!isExpected && errorCodeOf(error) === "") throw error;
    complain(`${PROGRAM}: ${(error as Error).message}`);
    return ExitCode.FAILED;
  }
}

/** Runs long work that says what it does next, which a terminal shows. */
async function showingSteps<T>(run: (onStep: (step: string) => void) => Promise<T>): Promise<T> {
  let shown = "";
  const progress = new Progress(() => shown);
  try {
    return await run((step) => {
      shown = step;
      progress.tick();
    });
  } finally {
    progress.end();
  }
}

function listFrom(text: string): string[] {
  return [...new Set(text.split(",").map((name) => name.trim()).filter((name) => name !== ""))];
}

const SIZE_UNITS = ["bytes", "KiB", "MiB", "GiB", "TiB"];

function sizeText(bytes: number): string {
  let unit = 0;
  let size = bytes;
  for (; size >= 1024 && unit < SIZE_UNITS.length - 1; unit++) size /= 1024;
  return `${unit === 0 ? size : size.toFixed(1)} ${SIZE_UNITS[unit]}`;
}

function summaryOf(topics: readonly SnapshotTopic[]): string {
  const partitions = topics.flatMap((topic) => topic.partitions);
  const records = partitions.reduce((sum, partition) => sum + partition.records, 0);
  return `${topics.length} topics, ${partitions.length} partitions, ${records} records`;
}

function bytesText({ linkedBytes, copiedBytes }: { linkedBytes: number; copiedBytes: number }) {
  return `${sizeText(linkedBytes)} linked, ${sizeText(copiedBytes)} copied`;
}

/** Which topics are meant; null for all. Throws `ArgumentError`. */
function chosenTopics(args: Arguments): string[] | null {
  const text = args.text("topics");
  if ((text !== undefined) === args.has("all-topics")) {
    throw new ArgumentError("one of --topics and --all-topics says which topics are meant");
  }
  return text === undefined ? null : listFrom(text);
}

/** The folders of the node whose topics are meant. */
function nodeFolders(args: Arguments): NodeSettings {
  const values = configFrom(args);
  const given = args.text("log-dirs");
  if (given !== undefined) values["log.dirs"] = given;
  return nodeSettings(new BrokerConfig(checkBrokerConfigs(Object.entries(values))));
}

/** Whose the folders are. Throws `SnapshotError` where one is no data folder. */
function ownerOf({ logDirs, metadataLogDir }: NodeSettings): MetaProperties {
  const owners = [...logDirs, metadataLogDir].map((logDir) => {
    const found = readMetaProperties(systemFiles, logDir);
    if (found !== null) return found;
    throw new SnapshotError(
      `${logDir} is no data folder, there is no meta.properties in it; name those of the broker ` +
        "with --log-dirs, or its configuration with --config",
    );
  });
  return owners[0];
}

/** Locks the folders of a stopped node. Null where a running one holds a lock. */
function lockFolders({ logDirs, metadataLogDir }: NodeSettings): FileLock[] | null {
  const locks: FileLock[] = [];
  try {
    for (const logDir of new Set([...logDirs, metadataLogDir])) {
      locks.push(lockDirectory(systemFiles, lockFile, logDir));
    }
    return locks;
  } catch (error) {
    for (const lock of locks) lock.release();
    if (error instanceof DirectoryUnusableError) return null;
    throw error;
  }
}

/** Throws `SnapshotError` where the broker that answers is not the one of the folders. */
async function requireSameCluster(cluster: ClusterClient, owner: MetaProperties): Promise<void> {
  const { clusterId } = await cluster.metadata([]);
  if (clusterId === owner.clusterId) return;
  throw new SnapshotError(
    `the broker belongs to cluster ${clusterId}, the folders to ${owner.clusterId}; name the ` +
      "broker's own folders with --log-dirs, or another broker with --bootstrap-server",
  );
}

/** Finds out from whom the topics are known, and takes the snapshot. */
async function create(args: Arguments): Promise<number> {
  const chosen = chosenTopics(args);
  const folder = args.text("to");
  if (folder === undefined) throw new ArgumentError("--to is missing, a folder for the snapshot");
  const isOnline = args.text("bootstrap-server") !== undefined;
  if (isOnline && args.has("offline")) {
    throw new ArgumentError("--offline asks no broker: leave --bootstrap-server out");
  }
  const settings = nodeFolders(args);
  const owner = ownerOf(settings);
  const locks = isOnline ? null : lockFolders(settings);
  if (locks === null && args.has("offline")) {
    throw new SnapshotError(
      `${settings.logDirs.join(", ")}: a running node uses it; stop it, or leave --offline out`,
    );
  }
  const { nodeId } = owner;
  if (locks === null) {
    return await withCluster(args, async (cluster) => {
      await requireSameCluster(cluster, owner);
      return await takeFrom(new BrokerSource(cluster, nodeId, chosen), settings, owner, folder);
    });
  }
  try {
    complain("The node is stopped: its folders say where logs end.");
    const node = new StoppedNode({ ...settings, files: systemFiles, nodeId, chosen });
    return await takeFrom(node, settings, owner, folder);
  } finally {
    for (const lock of locks) lock.release();
  }
}

async function takeFrom(
  source: SnapshotSource,
  { logDirs }: NodeSettings,
  { clusterId, nodeId }: MetaProperties,
  folder: string,
): Promise<number> {
  const createdAt = new Date(systemClock.now()).toISOString();
  const created = await showingSteps((onStep) =>
    createSnapshot({
      files: systemFiles,
      source,
      logDirs,
      folder,
      about: { createdAt, clusterId, nodeId, programVersion: VERSION },
      pause: () => new Promise((resolve) => setTimeout(resolve, PAUSE_MS)),
      onStep,
    })
  );
  printLine(`Snapshot ${folder}: ${summaryOf(created.topics)}; ${bytesText(created)}.`);
  return ExitCode.OK;
}

export const snapshotCreate: Command = {
  name: "snapshot create",
  summary: "Takes a snapshot of topics at one moment, while their broker serves.",
  usage: "snapshot create (--topics NAME,... | --all-topics) --to FOLDER [OPTION]...",
  options: {
    topics: { value: "NAME,...", summary: "The topics." },
    "all-topics": { summary: "All topics, __consumer_offsets and other internal ones too." },
    to: { value: "FOLDER", summary: "Where the snapshot goes; empty, or not there yet." },
    ...CONNECT_OPTIONS,
    "log-dirs": {
      value: "FOLDER,...",
      summary: "The broker's data folders (log.dirs of its configuration).",
    },
    ...CONFIG_OPTIONS,
    offline: { summary: "Only takes it where the broker is stopped." },
  },
  notes: [
    "It is run on the broker's machine, and finds the data folders as `start` does. Where no node",
    "holds them, and no --bootstrap-server is given, the folders of a stopped node are read.",
    "Segments that are not written any more are linked where FOLDER is on their file system.",
  ].join("\n"),
  run: (args) => tellingFailures(() => create(args)),
};

/** Verifies a snapshot. What is wrong is told; null then. */
function verified(folder: string, onPartition: (line: string) => void) {
  const snapshot = verifySnapshot(systemFiles, folder, ({ name }, partition, records) => {
    const { startOffset, endOffset } = partition;
    const bounds = `offsets ${startOffset} to ${endOffset}`;
    onPartition(`${name}-${partition.partition}  ${bounds}  ${records} records`);
  });
  for (const problem of snapshot.problems) complain(problem);
  return snapshot.problems.length === 0 ? snapshot : null;
}

export const snapshotVerify: Command = {
  name: "snapshot verify",
  summary: "Checks that all of a snapshot is there and as it was taken.",
  usage: "snapshot verify FOLDER",
  options: {},
  run: (args) =>
    tellingFailures(() => {
      const folder = onlyArgument(args, "the snapshot's folder");
      const snapshot = verified(folder, printLine);
      if (snapshot === null) return Promise.resolve(ExitCode.FAILED);
      const { createdAt, topics } = snapshot.manifest;
      printLine(`The snapshot of ${createdAt} is whole: ${summaryOf(topics)}.`);
      return Promise.resolve(ExitCode.OK);
    }),
};

async function restore(args: Arguments): Promise<number> {
  const snapshotFolder = onlyArgument(args, "the snapshot's folder");
  const dataFolder = args.text("to");
  if (dataFolder === undefined) throw new ArgumentError("--to is missing, the new data folder");
  const nodeId = args.integer("node-id", 0) ?? DEFAULT_NODE_ID;
  const clusterId = args.text("cluster-id") ?? randomUuid(systemRandom);
  const names = args.text("topics");
  const { snapshot, restored, topics } = await showingSteps(async (onStep) => {
    const snapshot = verified(snapshotFolder, (line) => onStep(`verified ${line}`));
    if (snapshot === null) throw new SnapshotError("the snapshot is damaged; nothing is restored");
    const topics = restoredTopics(snapshot.manifest.topics, names);
    const restored = await restoreSnapshot({
      files: systemFiles,
      clock: systemClock,
      random: systemRandom,
      snapshotFolder,
      topics,
      nextProducerId: Math.max(snapshot.manifest.nextProducerId, snapshot.producerIdMax + 1),
      dataFolder,
      nodeId,
      clusterId,
      onStep,
    });
    return { snapshot, restored, topics };
  });
  const { createdAt } = snapshot.manifest;
  printLine(`Restored the snapshot of ${createdAt}: ${summaryOf(topics)}; ${bytesText(restored)}.`);
  printLine(`${dataFolder} is that of node ${nodeId} of cluster ${clusterId} now.`);
  return ExitCode.OK;
}

function restoredTopics(
  topics: readonly SnapshotTopic[],
  names: string | undefined,
): readonly SnapshotTopic[] {
  if (names === undefined) return topics;
  return listFrom(names).map((wanted) => {
    const topic = topics.find(({ name }) => name === wanted);
    if (topic !== undefined) return topic;
    throw new SnapshotError(`there is no topic ${wanted} in the snapshot`);
  });
}

export const snapshotRestore: Command = {
  name: "snapshot restore",
  summary: "Makes a new data folder of a snapshot, on which a broker starts.",
  usage: "snapshot restore FOLDER --to DATA_FOLDER [OPTION]...",
  options: {
    to: { value: "DATA_FOLDER", summary: "The new data folder; empty, or not there yet." },
    topics: { value: "NAME,...", summary: "Only these topics of the snapshot." },
    "node-id": { value: "N", summary: `The node's id (${DEFAULT_NODE_ID}).` },
    "cluster-id": { value: "ID", summary: "The cluster's id (a new one)." },
  },
  notes: [
    "The snapshot is verified first. Topics keep their ids, configs and offsets; with",
    "__consumer_offsets among them, groups have the offsets that they had committed.",
  ].join("\n"),
  run: (args) => tellingFailures(() => restore(args)),
};
