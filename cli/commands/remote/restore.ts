/** `remote restore`: rebuilds a cluster from its object store after all disks were lost. */
import { fileURLToPath } from "node:url";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { obstaclesOf } from "../../../cluster/remote_restore/obstacles.ts";
import { CheckedObjects } from "../../../cluster/remote_restore/partition/recovery.ts";
import { planRestore } from "../../../cluster/remote_restore/plan.ts";
import {
  requireRestorable,
  restoreFromStore,
  type RestoreOptions,
} from "../../../cluster/remote_restore/restore.ts";
import { RestoreError } from "../../../cluster/remote_restore/restore_error.ts";
import type { BrokerConfig } from "../../../config/broker_config.ts";
import { nodeSettings } from "../../../config/node_settings.ts";
import { lockFile } from "../../../lib/fs/file_lock.ts";
import { silentLog } from "../../../lib/logging/log_output.ts";
import { parseStoreUrl } from "../../../lib/object_store/store_url.ts";
import { ArgumentError, type Arguments } from "../../../lib/text/args.ts";
import { initialUserRecords, parseInitialUsers } from "../../../security/initial_users.ts";
import { applyStoredConfigs } from "../../../server/dynamic_configs.ts";
import { nodeDirectory } from "../../../server/local_cluster/node_configs.ts";
import { NodeEncryption } from "../../../server/node_encryption.ts";
import { DirectoryUnusableError, lockDirectory } from "../../../storage/manager/log_directory.ts";
import type { RemoteIo } from "../../../storage/remote/remote_io.ts";
import { type Command, ExitCode, InputError, JSON_OPTION, PROGRAM } from "../../command.ts";
import { preserveOwner, rootOwnerNotes } from "../../directory_owner.ts";
import { printError, printLine, warnOfInterruption, withProgress } from "../../format/output.ts";
import { printJson } from "../../format/result.ts";
import { nodeCount } from "../../node/start_options.ts";
import { planJson, printPlan, printResult } from "./restore_report.ts";
import { STORE_OPTIONS, storeConfig, SYSTEM, withStore } from "./store.ts";

const WARNING =
  "The restore takes the object store over: a cluster that still uses it can no longer write.\n" +
  "Records that were not uploaded are lost. Stop all old nodes first, and never start them on\n" +
  "their old disks again. See docs/operate/restore-from-object-store.md.";

/** The ID of a node without a configuration, and of the first node of a local cluster. */
const FIRST_NODE_ID = 1;

const CONNECT_TIMEOUT_MS = 2000;

/** The node to restore, and the cluster around it. */
interface Target {
  readonly nodeId: number;
  readonly logDirs: readonly string[];
  readonly metadataLogDir: string;
  /** The directories that must be empty, which for a local cluster contain those of all nodes. */
  readonly roots: readonly string[];
  /** Null to use the brokers of the old cluster. */
  readonly brokers: readonly number[] | null;
  readonly isMultiNode: boolean;
}

function brokerIds(text: string): number[] {
  const ids = text.split(",").map((id) => id.trim());
  if (ids.every((id) => /^\d{1,9}$/.test(id))) return [...new Set(ids.map(Number))];
  throw new ArgumentError(`--brokers: "${text}" is not a comma-separated list of node IDs`);
}

function targetOf(args: Arguments, config: BrokerConfig): Target {
  const { nodeId, logDirs, metadataLogDir, membership } = nodeSettings(config);
  const listed = args.text("brokers");
  const count = nodeCount(args);
  const isLocal = args.text("nodes") !== undefined;
  if (isLocal && (listed !== undefined || membership.isMultiNode)) {
    throw new ArgumentError(
      "--nodes is for a local cluster; it cannot be combined with --brokers or a quorum config",
    );
  }
  if (!membership.isBroker || !membership.isController) {
    throw new ArgumentError(
      "the restored node must have process.roles=broker,controller; you can change its roles later",
    );
  }
  if (config.boolean("takhin.remote.read.only")) {
    throw new ArgumentError("a restore writes to the object store; remove takhin.remote.read.only");
  }
  const roots = [...new Set([...logDirs, metadataLogDir])];
  if (count > 1) {
    return {
      nodeId: FIRST_NODE_ID,
      logDirs: logDirs.map((directory) => nodeDirectory(directory, FIRST_NODE_ID)),
      metadataLogDir: nodeDirectory(metadataLogDir, FIRST_NODE_ID),
      roots,
      brokers: Array.from({ length: count }, (_, i) => FIRST_NODE_ID + i),
      isMultiNode: true,
    };
  }
  const id = nodeId ?? FIRST_NODE_ID;
  const brokers = isLocal ? [id] : listed === undefined ? null : brokerIds(listed);
  // The first controller of a dynamic quorum is configured with no other nodes.
  const hasQuorum = !isLocal && config.list("controller.listener.names").length > 0;
  const isMultiNode = hasQuorum || (brokers?.some((each) => each !== id) ?? false);
  return { nodeId: id, logDirs, metadataLogDir, roots, brokers, isMultiNode };
}

/** Replicas on brokers that never start would block acks=all, so a standalone node must choose. */
function chooseBrokers(target: Target, old: readonly number[]): readonly number[] {
  if (target.brokers !== null) return target.brokers;
  if (target.isMultiNode) return old;
  if (old.length <= 1) return [target.nodeId];
  throw new ArgumentError(
    `the cluster had brokers ${
      old.join(", ")
    }; specify --nodes ${old.length} for a local cluster, ` +
      "--config with the configuration of one of its nodes, or --nodes 1 for a single node",
  );
}

/** The other nodes of a local cluster must start empty too. */
function requireEmpty({ logDirs, metadataLogDir, roots }: Target): void {
  const { files } = SYSTEM;
  const directories = [...logDirs, metadataLogDir];
  requireRestorable(files, directories);
  for (const root of roots.filter((each) => !directories.includes(each) && files.exists(each))) {
    const other = files.list(root).find(({ name }) =>
      name === "meta.properties" || (/^node-\d+$/.test(name) && name !== `node-${FIRST_NODE_ID}`)
    );
    if (other === undefined) continue;
    throw new RestoreError(`${root} contains ${other.name}; restore to a new or empty directory`);
  }
}

/** Any failure to connect only means that the address provides no evidence. */
function isListening(hostname: string, port: number): Promise<boolean> {
  return Deno.connect({ hostname, port, signal: AbortSignal.timeout(CONNECT_TIMEOUT_MS) })
    .then((socket) => {
      socket.close();
      return true;
    }, () => false);
}

function restoreOptions(
  args: Arguments,
  config: BrokerConfig,
  io: RemoteIo,
  target: Target,
): Omit<RestoreOptions, "clusterId" | "onStep"> {
  const users = parseInitialUsers(config.string("initial.users"));
  return {
    ...SYSTEM,
    ...target,
    io,
    configWith: (image: MetadataImage) => {
      applyStoredConfigs(config, image, target.nodeId);
      return config;
    },
    cipher: new NodeEncryption(config, { ...SYSTEM, logger: silentLog }).cipher,
    chooseBrokers: (old: readonly number[]) => chooseBrokers(target, old),
    excludedTopics: args.texts("exclude-topic"),
    mayDropSecrets: args.has("without-secrets"),
    mayLackUsers: args.has("without-users"),
    initialUsers: initialUserRecords(users, SYSTEM.random),
    checkpointKey: args.text("checkpoint"),
    acceptsLoss: args.has("accept-loss"),
    staleKeyTopics: args.texts("drop-stale-keys"),
    isConfigUnknown: !args.has("config"),
    readsData: args.has("read-data"),
    mayFenceRunning: args.has("force"),
    checked: new CheckedObjects(),
    isListening,
  };
}

async function restore(
  args: Arguments,
  config: BrokerConfig,
  io: RemoteIo,
  url: string,
): Promise<number> {
  const target = targetOf(args, config);
  const options = restoreOptions(args, config, io, target);
  requireEmpty(target);
  const plan = await planRestore(options);
  const clusterId = config.text("cluster.id") ?? plan.owner.clusterId;
  const node = `node ${target.nodeId} of cluster ${clusterId}`;
  const about = { nodeId: target.nodeId, clusterId, directory: target.logDirs[0] };
  const report = args.has("json") ? printError : printLine;
  if (!args.has("apply")) {
    const obstacles = obstaclesOf(plan, options);
    if (args.has("json")) printJson({ applied: false, ...about, ...planJson(plan), obstacles });
    else printPlan(plan);
    for (const obstacle of obstacles) report(`\n--apply would fail: ${obstacle}.`);
    report(`\n${WARNING}\n`);
    report(`Nothing was changed. Add --apply to restore ${node} to ${target.logDirs[0]}.`);
    return ExitCode.OK;
  }
  using cleanup = new DisposableStack();
  const store = parseStoreUrl(url);
  if (typeof store !== "string" && store.kind === "directory") {
    cleanup.defer(preserveOwner(fileURLToPath(store.url)));
  }
  for (const directory of new Set([...target.logDirs, target.metadataLogDir])) {
    const restoreOwner = preserveOwner(directory);
    cleanup.adopt(lockDirectory(SYSTEM.files, lockFile, directory), (lock) => lock.release());
    cleanup.defer(restoreOwner);
    // Set the owner now, or a rerun after an interruption would find a directory that root owns.
    restoreOwner();
  }
  warnOfInterruption("the node cannot start until you run it again");
  const result = await withProgress((onStep, onBytes) =>
    restoreFromStore({ ...options, clusterId, onStep, onBytes })
  );
  if (args.has("json")) {
    const { offsetResets, firstSchemaId } = result;
    printJson({
      applied: true,
      ...about,
      ...planJson(result.plan, result.groupWarnings),
      offsetResets,
      firstSchemaId,
    });
  } else printResult(result);
  for (const note of target.roots.flatMap(rootOwnerNotes)) report(note);
  report(`Restored ${node} to ${target.logDirs[0]}.`);
  report(nextStep(target, nodeCount(args)));
  return ExitCode.OK;
}

function nextStep({ isMultiNode }: Target, count: number): string {
  const store = "with tiered storage enabled and the same object store";
  if (count > 1) return `Run \`${PROGRAM} start --nodes ${count}\` ${store}.`;
  const others = isMultiNode ? " Then start any other nodes with empty data directories." : "";
  return `Start it ${store}.${others}`;
}

export const remoteRestore: Command = {
  name: "remote restore",
  summary: "Restore a cluster from its object store after all disks were lost",
  usage: "remote restore [--config FILE] [--nodes N] [--apply] [OPTION]...",
  options: {
    apply: { summary: "Perform the restore (default: only show the plan)" },
    ...STORE_OPTIONS,
    nodes: { value: "N", letter: "n", summary: "Restore for `takhin start --nodes N`" },
    brokers: {
      value: "ID,...",
      summary: "Node IDs of the brokers that get the replicas (default: those of the old cluster)",
    },
    "exclude-topic": { value: "NAME", repeated: true, summary: "Do not restore this topic" },
    "without-secrets": {
      summary: "Omit users and passwords if their encryption key is missing (default: fail)",
    },
    "without-users": {
      summary: "Allow a SCRAM cluster to be restored without users (default: fail)",
    },
    "accept-loss": { summary: "Continue without missing or corrupt objects (default: fail)" },
    "drop-stale-keys": {
      value: "TOPIC",
      repeated: true,
      summary: "In this compacted topic, also omit the records before a lost object",
    },
    "read-data": {
      summary: "Check the checksums of all objects (default: if the store has at most 1 GiB)",
    },
    checkpoint: { value: "KEY", summary: "Checkpoint to restore (default: the newest)" },
    force: { summary: "Take the store over even if the old cluster is running (default: fail)" },
    json: JSON_OPTION,
  },
  notes: "Run it on one node, with that node's configuration and an empty data directory. The " +
    `other nodes\nthen join with empty data directories. If it is interrupted, run it again.\n\n${WARNING}`,
  async run(args) {
    const config = storeConfig(args);
    try {
      return await withStore(config, (io, { url }) => restore(args, config, io, url));
    } catch (error) {
      const isOperatorError = error instanceof RestoreError ||
        error instanceof DirectoryUnusableError;
      throw isOperatorError ? new InputError(error.message) : error;
    }
  },
};
