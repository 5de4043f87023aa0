/** `snapshot restore`: creates a new data directory from a snapshot. */
import {
  type RestoredSnapshot,
  type RestoreOptions,
  restoreSnapshot,
} from "../../../cluster/backup/restore.ts";
import { SnapshotPlan } from "../../../cluster/backup/snapshot_plan.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../../config/broker_config.ts";
import { type NodeSettings, nodeSettings } from "../../../config/node_settings.ts";
import { ArgumentError, Arguments } from "../../../lib/text/args.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { systemFiles } from "../../../lib/fs/files.ts";
import { systemRandom } from "../../../lib/random.ts";
import { randomUuid } from "../../../protocol/codec/uuid.ts";
import { silentLog } from "../../../lib/logging/log_output.ts";
import { initialUserRecords, parseInitialUsers } from "../../../security/initial_users.ts";
import { NodeEncryption } from "../../../server/node_encryption.ts";
import { SnapshotError } from "../../../storage/backup/create.ts";
import type { SnapshotTopic } from "../../../storage/backup/manifest.ts";
import { type CombinedSnapshot, combineParts } from "../../../storage/backup/snapshot_set.ts";
import { type Command, ExitCode, JSON_OPTION, PROGRAM } from "../../command.ts";
import { configFrom } from "../../config/load.ts";
import { CONFIG_OPTIONS } from "../../config/options.ts";
import { linkableInto, preserveOwner, rootOwnerNotes } from "../../directory_owner.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { printError, printLine, warnOfInterruption, withProgress } from "../../format/output.ts";
import { printJson } from "../../format/result.ts";
import { printable } from "../../../lib/text/printable.ts";
import { printLiftedRetention } from "../retention_report.ts";
import { namedTopics, reportingFailures, snapshotDirectories, SYSTEM } from "./common.ts";
import { bytesText, formatSummary, topicsJson } from "./summary.ts";
import { verifyWithProgress } from "./verify.ts";

/** The default of `--node-id`. It matches a node that starts without any configuration. */
const DEFAULT_NODE_ID = 1;

/** `--json` lists all offset resets and aborted transactions. */
const CHANGES_SHOWN_MAX = 20;

/** Verifies and combines the snapshot's directories. Throws `SnapshotError` if it is unusable. */
async function readRestorable(
  args: Arguments,
  directories: readonly string[],
): Promise<CombinedSnapshot> {
  const parts = await verifyWithProgress(directories);
  if (parts.some(({ problems }) => problems.length > 0)) {
    throw new SnapshotError("the snapshot is corrupt; nothing was restored");
  }
  const snapshot = combineParts(systemFiles, parts, namedTopics(args));
  const { losses, warnings } = snapshot;
  if (losses.length > 0 && !args.has("accept-loss")) {
    throw new SnapshotError(
      `${losses.join("; ")}; restore another snapshot or other --topics, or add --accept-loss`,
    );
  }
  return { ...snapshot, warnings: [...warnings, ...losses.map((loss) => `${loss}.`)] };
}

/** `configFrom` would reject the positional arguments. */
function targetConfigFrom(args: Arguments): BrokerConfig {
  const values = configFrom(
    new Arguments([], { config: args.text("config"), set: args.texts("set") }),
  );
  return new BrokerConfig(checkBrokerConfigs(Object.entries(values)));
}

type RestoreTarget = Pick<RestoreOptions, "nodeId" | "clusterId" | "isMultiNode" | "controller">;

/** Throws `ArgumentError`. */
function controllerFrom(
  args: Arguments,
  { membership, nodeId }: NodeSettings,
): RestoreTarget["controller"] {
  const id = args.integer("controller-id", 0);
  const directory = args.text("controller-to");
  if (id === undefined && directory === undefined) return undefined;
  if (id === undefined || directory === undefined) {
    throw new ArgumentError("specify --controller-id and --controller-to together");
  }
  if (membership.isController) {
    throw new ArgumentError(
      "--controller-id needs the configuration of a node with process.roles=broker",
    );
  }
  if (id === nodeId) throw new ArgumentError(`--controller-id: node ${id} is the restored broker`);
  return { id, directory };
}

/** The configuration provides the IDs only if the restored node is the first of a cluster. */
function restoreTarget(args: Arguments, config: BrokerConfig): RestoreTarget {
  const settings = nodeSettings(config);
  const { membership } = settings;
  const controller = controllerFrom(args, settings);
  const hasBothRoles = membership.isBroker && (membership.isController || controller !== undefined);
  if (!hasBothRoles) {
    printError(
      "Warning: this restores a single node, which cannot join the configured cluster. To restore " +
        "that cluster, use a broker's configuration with --controller-id and --controller-to.",
    );
  }
  const isMultiNode = membership.isMultiNode && hasBothRoles;
  const configured = isMultiNode ? settings : null;
  const nodeId = args.integer("node-id", 0) ?? configured?.nodeId ?? DEFAULT_NODE_ID;
  if ((settings.nodeId ?? nodeId) !== nodeId) {
    printError(
      `Warning: node.id=${settings.nodeId} is ignored, and node ${nodeId} is restored; use --node-id.`,
    );
  }
  const clusterId = args.text("cluster-id") ?? configured?.clusterId ?? randomUuid(systemRandom);
  return { nodeId, clusterId, isMultiNode, controller };
}

function printNextSteps({ isMultiNode, controller }: RestoreTarget): void {
  if (controller !== undefined) {
    printLine(
      `Copy the contents of ${controller.directory} to the data directory of controller ${controller.id}.`,
    );
  }
  if (!isMultiNode) return;
  printLine(
    "Start all nodes, the others with empty data directories. Each partition has one replica " +
      `until you run \`${PROGRAM} cluster rebalance --replication-factor 3\`.`,
  );
}

function planRestore(
  args: Arguments,
  snapshot: CombinedSnapshot,
  selected: readonly SnapshotTopic[],
  config: BrokerConfig,
): SnapshotPlan {
  return new SnapshotPlan({
    ...SYSTEM,
    nowMs: systemClock.now(),
    snapshotDirectory: snapshot.directory,
    snapshot,
    selected,
    config,
    isConfigUnknown: !args.has("config"),
    initialUsers: initialUserRecords(
      parseInitialUsers(config.string("initial.users")),
      systemRandom,
    ),
  });
}

async function restore(args: Arguments): Promise<number> {
  const directories = snapshotDirectories(args);
  const dataDirectory = args.text("to");
  if (dataDirectory === undefined) {
    throw new ArgumentError("--to is required: the new data directory");
  }
  const names = namedTopics(args);
  const config = targetConfigFrom(args);
  const target = restoreTarget(args, config);
  const { nodeId, clusterId } = target;
  const { cipher } = new NodeEncryption(config, { ...SYSTEM, logger: silentLog });
  const snapshot = await readRestorable(args, directories);
  const topics = restoredTopics(snapshot.manifest.topics, names);
  const plan = planRestore(args, snapshot, topics, config);
  warnOfInterruption(`a node cannot use ${dataDirectory}; delete it and start again`);
  const targets = [dataDirectory, target.controller?.directory ?? []].flat();
  const restoreOwners = targets.map(preserveOwner);
  const restored = await withProgress((onStep, onBytes) =>
    restoreSnapshot({
      ...SYSTEM,
      ...plan,
      cipher,
      release: config.string("takhin.initial.release.version"),
      snapshotDirectory: snapshot.directory,
      dataDirectory,
      isLinkable: linkableInto(dataDirectory),
      ...target,
      onStep,
      onBytes,
    })
  );
  for (const restoreOwner of restoreOwners) restoreOwner();
  const { createdAt } = snapshot.manifest;
  const { omitted, liftedRetention, firstSchemaId } = plan;
  const warnings = [...snapshot.warnings, ...plan.warnings, ...restored.warnings];
  if (args.has("json")) {
    const about = { directory: dataDirectory, nodeId, clusterId, createdAt };
    printJson({
      ...about,
      ...restored,
      topics: topicsJson(topics),
      warnings,
      omitted,
      dropped: snapshot.dropped,
      addedConfigs: Object.fromEntries(plan.addedConfigs),
      liftedRetention,
      firstSchemaId,
    });
    return ExitCode.OK;
  }
  printLine(
    `Restored the snapshot of ${createdAt}: ${formatSummary(topics)}; ${bytesText(restored)}.`,
  );
  for (const warning of warnings) printLine(warning);
  printChanges(plan, restored);
  printLine(
    `${dataDirectory} is now the data directory of node ${nodeId} in cluster ${clusterId}.`,
  );
  for (const note of targets.flatMap(rootOwnerNotes)) printLine(note);
  printNextSteps(target);
  return ExitCode.OK;
}

function printChanges(
  { omitted, firstSchemaId, addedConfigs, liftedRetention }: SnapshotPlan,
  { abortedTransactions, offsetResets }: RestoredSnapshot,
): void {
  if (omitted.length > 0) printLine(`The snapshot omits: ${omitted.join(", ")}.`);
  if (firstSchemaId !== null) printLine(`New schemas get IDs from ${firstSchemaId}.`);
  const changes = [
    ...abortedTransactions.map(({ topic, partition, producerId, firstOffset }) =>
      `Aborted the unfinished transaction of producer ${producerId} at offset ${firstOffset} of ${topic}-${partition}.`
    ),
    ...offsetResets.map(({ group, topic, partition, from, to }) =>
      `Reset group ${group} on ${topic}-${partition} from offset ${from} to ${to}.`
    ),
  ];
  for (const change of changes.slice(0, CHANGES_SHOWN_MAX)) printLine(printable(change));
  const others = changes.length - CHANGES_SHOWN_MAX;
  if (others > 0) printLine(`Made ${pluralize(others, "similar change")}; --json lists all.`);
  if (addedConfigs.size > 0) {
    printLine(
      `Added configs to ${pluralize(addedConfigs.size, "topic")}, so that the node's retention ` +
        "and cleanup defaults do not apply; `takhin topic describe` shows them.",
    );
  }
  printLiftedRetention(liftedRetention);
}

function restoredTopics(
  topics: readonly SnapshotTopic[],
  names: readonly string[] | null,
): readonly SnapshotTopic[] {
  if (names === null) return topics;
  return names.map((requested) => {
    const topic = topics.find(({ name }) => name === requested);
    if (topic !== undefined) return topic;
    throw new SnapshotError(`topic ${requested} not found in the snapshot`);
  });
}

export const snapshotRestore: Command = {
  name: "snapshot restore",
  summary: "Restore a snapshot into a new data directory",
  usage: "snapshot restore DIR... --to DATA_DIR [OPTION]...",
  options: {
    to: {
      value: "DATA_DIR",
      summary: "New data directory; must be empty or not exist (required)",
    },
    topics: { value: "NAME,...", repeated: true, summary: "Topics to restore (default: all)" },
    "node-id": {
      value: "N",
      summary: `ID of the restored node (default: a cluster's node.id, or ${DEFAULT_NODE_ID})`,
    },
    "cluster-id": {
      value: "ID",
      summary: "ID of the restored cluster (default: a cluster's cluster.id, or random)",
    },
    "controller-id": {
      value: "N",
      summary: "ID of the dedicated controller that gets the metadata",
    },
    "controller-to": {
      value: "DIR",
      summary: "New data directory for that controller; must be empty or not exist",
    },
    "accept-loss": {
      summary: "Accept missing remote records, or parts that are inconsistent",
    },
    ...CONFIG_OPTIONS,
    json: JSON_OPTION,
  },
  notes: [
    "The snapshot is verified first. Topics keep their IDs, configs and offsets. If " +
    "__consumer_offsets",
    "is restored too, groups keep their committed offsets and configs. Share groups also need",
    "__share_group_state. If it is interrupted, delete DATA_DIR and start again.",
    "The configuration provides encryption keys, and initial.users if the snapshot has no users.",
    "Topics whose records would expire soon get unlimited retention. Connectors and a mirror do not",
    "run until you resume them.",
    "For a cluster snapshot, specify all parts. With the configuration of a cluster's broker, the",
    "other nodes can join the restored one with empty data directories.",
  ].join("\n"),
  run: (args) => reportingFailures(() => restore(args)),
};
