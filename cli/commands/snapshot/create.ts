/** `snapshot create`: writes a point-in-time backup of topics to a directory. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { contentsOf, snapshotWarnings } from "../../../cluster/backup/internal_topic_warnings.ts";
import { readSourceSettings } from "../../../cluster/backup/source_settings.ts";
import { StoppedNode } from "../../../cluster/backup/stopped_node.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../../config/broker_config.ts";
import { CONNECT_CONFIGS_TOPIC } from "../../../config/internal_topics.ts";
import { remoteStoreOf } from "../../../config/remote_store.ts";
import { type NodeSettings, nodeSettings } from "../../../config/node_settings.ts";
import { ArgumentError, Arguments } from "../../../lib/text/args.ts";
import { hideUrlCredentials } from "../../../lib/text/url_credentials.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { type FileLock, lockFile } from "../../../lib/fs/file_lock.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import { silentLog } from "../../../lib/logging/log_output.ts";
import { applyStoredConfigs } from "../../../server/dynamic_configs.ts";
import { NodeEncryption } from "../../../server/node_encryption.ts";
import { DirectoryUnusableError, lockDirectory } from "../../../storage/manager/log_directory.ts";
import {
  type MetaProperties,
  readMetaProperties,
} from "../../../storage/manager/meta_properties.ts";
import {
  CLUSTER_REMEDY,
  type CreateOptions,
  createSnapshot,
  SnapshotError,
  type SnapshotSource,
  type SourceSettings,
} from "../../../storage/backup/create.ts";
import { SETTINGS_FILE } from "../../../storage/backup/manifest.ts";
import { type Command, ExitCode, JSON_OPTION } from "../../command.ts";
import { configFrom } from "../../config/load.ts";
import { CONFIG_OPTIONS } from "../../config/options.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { DEFAULT_BOOTSTRAP_SERVERS } from "../../connection/target.ts";
import { preserveOwner } from "../../directory_owner.ts";
import { printError, printLine, warnOfInterruption, withProgress } from "../../format/output.ts";
import { printJson } from "../../format/result.ts";
import { PartSource } from "../../connection/part_source.ts";
import { BrokerSource } from "../../connection/snapshot_source.ts";
import { VERSION } from "../../../lib/version.ts";
import { openIo } from "../remote/store.ts";
import { reportingFailures, SYSTEM } from "./common.ts";
import { topicSelection } from "./selection.ts";
import { bytesText, formatSummary, topicsJson } from "./summary.ts";

/** The backoff before a running broker's files are checked again. */
const BACKOFF_MS = 10;

/** Returns the configuration, including the log directories, of the node to back up. */
function sourceConfigFrom(args: Arguments): BrokerConfig {
  const values = configFrom(args);
  const logDirsOption = args.text("log-dirs");
  if (logDirsOption !== undefined) values["log.dirs"] = logDirsOption;
  return new BrokerConfig(checkBrokerConfigs(Object.entries(values)));
}

/**
 * Reads the node and cluster ID of the directories. Throws `SnapshotError` if one is not a data
 * directory.
 */
function readNodeIdentity({ logDirs, metadataLogDir }: NodeSettings): MetaProperties {
  const owners = [...logDirs, metadataLogDir].map((logDir) => {
    const found = readMetaProperties(systemFiles, logDir);
    if (found !== null) return found;
    throw new SnapshotError(
      `${logDir} is not a data directory: meta.properties not found; specify the broker's ` +
        "log directories with --log-dirs, or its configuration with --config",
    );
  });
  return owners[0];
}

/** Locks the directories of a stopped node. Returns null if a running node holds a lock. */
function lockDirectories({ logDirs, metadataLogDir }: NodeSettings): FileLock[] | null {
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

/** Throws `SnapshotError` if the broker and the directories belong to different clusters. */
async function requireSameCluster(cluster: ClusterClient, owner: MetaProperties): Promise<void> {
  const { clusterId } = await cluster.metadata([]);
  if (clusterId === owner.clusterId) return;
  throw new SnapshotError(
    `the broker belongs to cluster ${clusterId}, but the log directories belong to ` +
      `${owner.clusterId}; check --log-dirs and --bootstrap-server`,
  );
}

/** Takes the snapshot from the running broker or, if the node is stopped, from its directories. */
async function create(args: Arguments): Promise<number> {
  const { selected: topicNames } = topicSelection(args);
  const directory = args.text("to");
  if (directory === undefined) {
    throw new ArgumentError("--to is required: the directory to write the snapshot to");
  }
  const isOnline = args.text("bootstrap-server") !== undefined;
  if (isOnline && args.has("offline")) {
    throw new ArgumentError("--offline and --bootstrap-server are mutually exclusive");
  }
  if (args.has("part") && args.has("offline")) {
    throw new ArgumentError("--offline and --part are mutually exclusive");
  }
  for (const name of Object.keys(CONNECT_OPTIONS).filter((each) => args.has(each))) {
    if (args.has("offline")) printError(`Warning: --${name} has no effect with --offline.`);
  }
  const config = sourceConfigFrom(args);
  const settings = nodeSettings(config);
  if (!settings.membership.isBroker) {
    throw new SnapshotError(`a dedicated controller has no partitions; ${CLUSTER_REMEDY}`);
  }
  const owner = readNodeIdentity(settings);
  const locks = isOnline || args.has("part") ? null : lockDirectories(settings);
  if (locks === null && args.has("offline")) {
    throw new SnapshotError(
      `${settings.logDirs.join(", ")}: in use by a running node; stop it, or omit --offline`,
    );
  }
  const { nodeId } = owner;
  if (locks === null) {
    return await withCluster(args, async (cluster) => {
      await requireSameCluster(cluster, owner);
      const Source = args.has("part") ? PartSource : BrokerSource;
      return await takeSnapshot(
        args,
        new Source(cluster, nodeId, topicNames),
        config,
        owner,
        directory,
      );
    }, DEFAULT_BOOTSTRAP_SERVERS);
  }
  // Locking creates a file if it is missing.
  const restoreOwners = [...new Set([...settings.logDirs, settings.metadataLogDir])].map(
    preserveOwner,
  );
  try {
    printError("The node is stopped; reading end offsets from its log directories.");
    const node = new StoppedNode({
      ...settings,
      files: systemFiles,
      nodeId,
      topicNames,
      configWith(image) {
        applyStoredConfigs(config, image, nodeId);
        return config;
      },
    });
    return await takeSnapshot(args, node, config, owner, directory);
  } finally {
    for (const restoreOwner of restoreOwners) restoreOwner();
    for (const lock of locks) lock.release();
  }
}

/** A broker that has remote records has a store, even if this command lacks the config that enables it. */
function sourceStore(
  { staticConfigs }: BrokerConfig,
  cleanup: DisposableStack,
): CreateOptions["store"] {
  const enabled = new Map(staticConfigs).set("remote.log.storage.system.enable", "true");
  const location = remoteStoreOf(new BrokerConfig(enabled));
  if (location === null) return undefined;
  const open = async () => cleanup.adopt(await openIo(location), (io) => io.close());
  return { url: hideUrlCredentials(location.url), open };
}

async function takeSnapshot(
  args: Arguments,
  source: SnapshotSource,
  config: BrokerConfig,
  { clusterId, nodeId }: MetaProperties,
  directory: string,
): Promise<number> {
  const createdAt = new Date(systemClock.now()).toISOString();
  warnOfInterruption(`${directory} is not a valid snapshot; delete it and start again`);
  const warnings: string[] = [];
  const options = {
    ...SYSTEM,
    ...nodeSettings(config),
    config,
    nodeId,
    excludedTopics: args.texts("exclude-topic"),
    // A snapshot of selected topics is often handed to others.
    includesCredentials: args.has("all-topics") && !args.has("without-secrets"),
    isPart: args.has("part"),
    loadCipher: () => new NodeEncryption(config, { ...SYSTEM, logger: silentLog }).cipher,
    backoff: () => new Promise<void>((resolve) => setTimeout(resolve, BACKOFF_MS)),
  };
  const { selected, excluded: excludedTopics } = topicSelection(args);
  const part = args.has("part")
    ? { selectedTopics: selected?.toSorted(), ...excludedTopics.length > 0 && { excludedTopics } }
    : undefined;
  using cleanup = new DisposableStack();
  const created = await withProgress((onStep, onBytes) =>
    createSnapshot({
      ...options,
      source,
      excludedTopics,
      store: sourceStore(config, cleanup),
      directory,
      about: { createdAt, clusterId, nodeId, programVersion: VERSION, part },
      async readSettings(topics) {
        const settings = await readSourceSettings(options, topics);
        warnings.push(...settingsWarnings(settings, config, selected === null));
        if (topics.some(({ name }) => name === CONNECT_CONFIGS_TOPIC)) {
          warnings.push(
            "The snapshot has the connectors' passwords; keep it private, or use --without-secrets.",
          );
        }
        return settings;
      },
      onStep,
      onBytes,
    })
  );
  if (part !== undefined) {
    warnings.push(
      `This is the part of broker ${nodeId}. Create one on every running broker, and check them ` +
        "together with `takhin snapshot verify`.",
    );
  }
  if (args.has("json")) {
    printJson({ directory, createdAt, ...created, topics: topicsJson(created.topics), warnings });
    return ExitCode.OK;
  }
  printLine(`Snapshot ${directory}: ${formatSummary(created.topics)}; ${bytesText(created)}.`);
  for (const warning of warnings) printLine(warning);
  return ExitCode.OK;
}

function settingsWarnings(
  { omitted, omittedTopics, hasCredentials }: SourceSettings,
  config: BrokerConfig,
  isAllTopics: boolean,
): string[] {
  // With --all-topics, an internal topic is omitted only on request.
  const warnings = isAllTopics ? [] : snapshotWarnings(omittedTopics, config);
  const missing = [...omitted, ...isAllTopics ? contentsOf(omittedTopics, config) : []];
  if (missing.length > 0) warnings.push(`The snapshot omits: ${missing.join(", ")}.`);
  if (hasCredentials) {
    warnings.push(
      `${SETTINGS_FILE} has credential hashes; keep it private, or use --without-secrets.`,
    );
  }
  return warnings;
}

export const snapshotCreate: Command = {
  name: "snapshot create",
  summary: "Take a point-in-time snapshot of topics without stopping the broker",
  usage: "snapshot create (--topics NAME,... | --all-topics) --to DIR [OPTION]...",
  options: {
    topics: { value: "NAME,...", repeated: true, summary: "Topics to include" },
    "all-topics": { summary: "Include all topics, even internal ones like __consumer_offsets" },
    "exclude-topic": {
      value: "NAME",
      repeated: true,
      summary: "Omit this topic from --all-topics",
    },
    to: { value: "DIR", summary: "Snapshot directory; must be empty or not exist (required)" },
    part: { summary: "Create this broker's part of a cluster snapshot" },
    ...CONNECT_OPTIONS,
    "log-dirs": {
      value: "DIR,...",
      summary: "Log directories of the broker (default: its log.dirs)",
    },
    ...CONFIG_OPTIONS,
    "without-secrets": {
      summary: "Omit SCRAM users, API keys and connectors",
    },
    offline: { summary: "Fail unless the broker is stopped" },
    json: JSON_OPTION,
  },
  notes: [
    "Run this on the broker's machine. It finds the log directories the same way as `takhin " +
    "start`.",
    "If the node is stopped and --bootstrap-server is not set, it reads the directories " +
    "directly.",
    "With --part, it includes the broker's in-sync replicas, and briefly delays transaction commits.",
    "The remote records of tiered topics are downloaded, with the broker's configuration.",
    "Closed segments are hard-linked instead of copied if DIR is on the same file system.",
    "If it is interrupted, DIR has no manifest and cannot be restored. Delete it and start again.",
  ].join("\n"),
  run: (args) => reportingFailures(() => create(args)),
};
