/** `cluster preflight`: checks whether Takhin can replace a Kafka node. It only reads. */
import { RACK_AWARE_SELECTOR } from "../../../broker/fetch/replica_selector.ts";
import * as configs from "../../../client/admin/configs.ts";
import { describeFeatures, type Feature } from "../../../client/admin/features/levels.ts";
import { describeLogDirs } from "../../../client/admin/log_dirs.ts";
import { type Quorum, readQuorum, stalledVoters } from "../../../client/admin/quorum.ts";
import * as layout from "../../../client/admin/reassignment/layout.ts";
import { viaBroker } from "../../../client/admin/requests.ts";
import { isAuthorized, topicMetadata } from "../../../client/admin/topics.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { findingLines, Findings } from "../../../client/mirror/check/findings.ts";
import { readMessageFormats } from "../../../client/mirror/check/message_formats.ts";
import { METADATA_VERSION, unsupportedLevel } from "../../../cluster/features.ts";
import { settingsKafkaCannotHonor } from "../../../cluster/mixed/rules.ts";
import {
  BrokerConfig,
  brokerConfigKey,
  checkBrokerConfigs,
} from "../../../config/broker_config.ts";
import { ConfigError } from "../../../config/parse.ts";
import { isSecurityKey } from "../../../config/security_keys.ts";
import { STARTUP_ONLY_KEYS } from "../../../config/startup_keys.ts";
import { findAssignor } from "../../../coordinator/group/consumer/assignors/mod.ts";
import { errorCodeOf, systemFiles } from "../../../lib/fs/files.ts";
import { ArgumentError, type Arguments } from "../../../lib/text/args.ts";
import { readMetaProperties } from "../../../storage/manager/meta_properties.ts";
import { MalformedFileError } from "../../../storage/text_formats.ts";
import { type Command, ExitCode, JSON_OPTION } from "../../command.ts";
import { readConfigFile } from "../../config/file.ts";
import { loadRawConfig } from "../../config/load.ts";
import { CONFIG_OPTIONS } from "../../config/options.ts";
import type { RawConfigValue } from "../../config/sources.ts";
import { runStartupChecks } from "../../config/startup_checks.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printResult } from "./result.ts";

const MIN_ISR = "min.insync.replicas";
const TIERED = "remote.storage.enable";
const MIGRATION = "zookeeper.metadata.migration.enable";
const MIRROR = 'or use "takhin mirror"';
const ZOOKEEPER = `Takhin does not support ZooKeeper; finish the migration to KRaft, ${MIRROR}`;
const CHECK_OPTIONS = "check --config and --bootstrap-server";
const HTTP_PORTS = { http: 8080, registry: 8081, proxy: 8082 } as const;
const IDENTITY_KEYS: readonly string[] = ["process.roles", "log.dirs", "metadata.log.dir"];
const FILE_ONLY_KEYS: readonly string[] = [...STARTUP_ONLY_KEYS, "config.providers"];
/** `checkFile` covers these keys, and Kafka's default would be invalid or misleading advice. */
const NOT_COMPARED = /^(broker\.id$|log\.dir$|group\.consumer\.assignors$|remote\.log\.|takhin\.)/;

/** Controllers register from this `metadata.version` (KIP-919), which reveals their software. */
const IBP_3_7_IV0 = 15;
/** Kafka 3.9 is the last release that can migrate from ZooKeeper. */
const IBP_3_9_IV0 = 21;
const TESTED_LEVELS: readonly number[] = [IBP_3_9_IV0, 33];

/** The methods that start with `read` send requests, and those that start with `check` do not. */
export class Preflight extends Findings {
  /** Its warnings are the checks that could not run. */
  readonly unknown: Findings = new Findings();
  /** The file's settings, and later also the dynamic configs that Takhin does not implement. */
  private settings: Map<string, RawConfigValue> = new Map();
  config: BrokerConfig = new BrokerConfig(new Map());

  private get id(): number {
    return this.config.number("node.id");
  }

  private skip(resource: string, reason: string): void {
    this.unknown.warn(resource, reason);
  }

  async run(args: Arguments, path: string): Promise<void> {
    const { entries } = readConfigFile(path, "--config");
    const file = new Map(entries.map(({ key, value }) => [key, value.trim().toLowerCase()]));
    const isZooKeeperBroker = file.has("zookeeper.connect") && !file.get("process.roles");
    if (isZooKeeperBroker || file.get(MIGRATION) === "true") return this.block(path, ZOOKEEPER);
    try {
      this.settings = new Map(loadRawConfig(args, (message) => this.warn("config", message)));
      const values = Array.from(this.settings, ([key, { value }]) => [key, value] as const);
      this.config = new BrokerConfig(checkBrokerConfigs(values));
      this.checkFile();
      const failure = "not checked; check --bootstrap-server and --command-config";
      await this.attempt("block", "cluster", failure, () => withCluster(args, (c) => this.read(c)));
      const ignored = await runStartupChecks(this.settings);
      for (const { key, reason } of ignored) this.warn(key, `no effect: ${reason}`);
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      this.block("config", error.message);
      this.skip("config", "the checks stopped at an error; fix it, and run this command again");
    }
  }

  private async read(cluster: ClusterClient): Promise<void> {
    const { id } = this;
    const roles = this.config.list("process.roles");
    const features = await describeFeatures(cluster);
    const level = features.find(({ name }) => name === METADATA_VERSION)?.level;
    if (!level) return this.block("cluster", ZOOKEEPER);
    const attempt = <T>(resource: string, read: () => Promise<T>): Promise<T | null> =>
      this.unknown.attempt("warn", resource, "not checked", read);
    const { clusterId, nodes } = await layout.readNodes(cluster);
    const metadataDir = this.config.text("metadata.log.dir") ?? [];
    for (const path of new Set(this.config.logDirs.concat(metadataDir))) {
      this.checkDirectory(path, clusterId);
    }
    if (roles.includes("broker") !== nodes.some((node) => node.id === id)) {
      return this.block("node.id", `the cluster has no node ${id} as ${roles}; ${CHECK_OPTIONS}`);
    }
    if (nodes.length === 1 && nodes[0].id === id) {
      this.warn("cluster", `node ${id} is the only broker; expect an outage while it is stopped`);
    }
    const node = nodes.find((each) => each.id === id && each.isUp) ?? null;
    if (node === null) this.skip("configs", "only a live broker reports its effective configs");
    const [sender, resource] = [viaBroker(cluster, node), configs.brokerResource(node?.id)];
    this.checkRunning(await attempt("configs", () => configs.readConfigs(sender, resource)) ?? []);
    await attempt("topics", () => this.readTopics(cluster, nodes));
    // These requests are last, because they block the connection if there is no controller.
    const voters = await attempt("quorum", async () => this.checkQuorum(await readQuorum(cluster)));
    const moving = await attempt("reassignments", () => layout.listReassignments(cluster));
    for (const name of moving?.map(layout.partitionLabel) ?? []) {
      this.block(name, 'being reassigned; wait, or run "takhin cluster cancel"');
    }
    const isMultiNode = roles.length === 1 || nodes.length > 1 || (voters ?? 1) > 1;
    this.checkFeatures(features, isMultiNode);
    const refused = isMultiNode ? settingsKafkaCannotHonor(this.config) : [];
    for (const message of refused) this.block("config", message);
    if (level > IBP_3_9_IV0 || roles.includes("controller")) return;
    this.skip("controllers", "only their files show an unfinished ZooKeeper migration; check them");
  }

  private async readTopics(cluster: ClusterClient, nodes: layout.ClusterNode[]): Promise<void> {
    const topics = await topicMetadata(cluster, null, { includeOperations: true });
    const resources = topics.map(({ name }) => configs.topicResource(name!));
    const described = await configs.describeConfigs(cluster, resources, {
      keys: [MIN_ISR, TIERED],
    });
    this.checkPartitions(await layout.readPartitions(cluster), described, nodes.length);
    const live = nodes.filter(({ isUp }) => isUp);
    // Metadata omits the topics that the principal cannot describe, but DescribeLogDirs does not.
    const dirs = await Promise.all(live.map((node) => describeLogDirs(cluster, node)));
    const stored = dirs.map((each) =>
      new Set(each.flatMap(({ logs }) => logs.map((l) => l.topic)))
    );
    const hidden = new Set(stored.flatMap((names) => [...names]));
    for (const { name } of topics) hidden.delete(name!);
    for (const name of hidden) this.skip(name, "not checked; this needs Describe on the topic");
    const local = stored[live.findIndex(({ id }) => id === this.id)];
    const hosted = topics.filter(({ name }) => local?.has(name!));
    const denied = new Set(hosted.filter((topic) => isAuthorized(topic, "READ") === false));
    const formats = await readMessageFormats(cluster, live, hosted.filter((t) => !denied.has(t)));
    const unread = new Set(formats.pending.values().map(({ topic }) => topic));
    for (const { name } of denied) unread.add(name!);
    for (const name of unread) {
      this.skip(name, "message format not checked; needs Read and a leader");
    }
    for (const name of formats.blockers.keys()) {
      this.block(
        name,
        "has message format v0 or v1; delete those records, or export and import it",
      );
    }
  }

  /** Finds the settings with which a node starts, but does not behave like Kafka. */
  checkFile(): void {
    const { config } = this;
    const isSet = (key: string): boolean => config.staticConfigs.has(key);
    const logDirs = isSet("log.dir") ? "log.dir" : "log.dirs";
    for (const key of ["process.roles", "node.id", "listeners", logDirs]) {
      if (!isSet(key)) this.block(key, "Takhin's default is not Kafka's; set it in the file");
    }
    for (const [service, port] of Object.entries(HTTP_PORTS)) {
      const key = `takhin.${service}.address`;
      const remedy = "if another program needs it, set another address, or an empty value";
      if (!isSet(key)) this.warn(key, `Takhin opens 127.0.0.1:${port} if it is free; ${remedy}`);
    }
    if (config.boolean("remote.log.storage.system.enable")) {
      this.block("config", `Takhin cannot share Kafka's tiered storage; disable it, ${MIRROR}`);
    }
    if ((config.text("replica.selector.class") || RACK_AWARE_SELECTOR) !== RACK_AWARE_SELECTOR) {
      this.warn("replica.selector.class", `no effect; Takhin has only ${RACK_AWARE_SELECTOR}`);
    }
    for (const name of config.list("group.consumer.assignors").filter((n) => !findAssignor(n))) {
      this.block("group.consumer.assignors", `Takhin cannot load ${name}; use uniform or range`);
    }
  }

  /** Compares the file with the configs that the cluster reports for the node. */
  checkRunning(running: readonly configs.ConfigEntry[]): void {
    for (const { name, value, source } of running) {
      if (name === MIGRATION && value === "true") this.block("cluster", ZOOKEEPER);
      const key = brokerConfigKey(name);
      if (key === undefined || NOT_COMPARED.test(name)) continue;
      const [own, isUsed] = [this.config.value(name) ?? "", key.unused === undefined];
      const isMissing = source === "static" && !this.config.staticConfigs.has(name);
      if (value === own) continue;
      if (source === "broker" || source === "cluster") {
        const origin = { source: "flag", name: "dynamic config" } as const;
        if (FILE_ONLY_KEYS.includes(name)) {
          this.block(name, "Takhin ignores the dynamic config; move its settings to the file");
        } else if (key.ifIgnored && value !== null) this.settings.set(name, { value, origin });
      } else if (IDENTITY_KEYS.includes(name) && value !== null) {
        this.block(name, `the node runs with "${value}", not "${own}"; ${CHECK_OPTIONS}`);
      } else if (isMissing && isUsed && isSecurityKey(name)) {
        this.block(name, "the node runs with this security setting, but the file lacks it; add it");
      } else if (value !== null && key.type !== "password" && (isUsed || isMissing)) {
        const remedy = isUsed ? "to keep it, set it in the file" : key.unused;
        this.warn(name, `"${value}" now, but "${own}" with Takhin; ${remedy}`);
      }
    }
  }

  private checkDirectory(path: string, clusterId: string): void {
    const remedy = "run this command on the node's host, as Kafka's user";
    try {
      const meta = readMetaProperties(systemFiles, path);
      if (meta === null) return this.skip(path, `meta.properties not found; ${remedy}`);
      if (meta.clusterId === clusterId && meta.nodeId === this.id) return;
      const owner = `node ${meta.nodeId} of cluster ${meta.clusterId}`;
      this.block(
        path,
        `belongs to ${owner}, not node ${this.id} of ${clusterId}; ${CHECK_OPTIONS}`,
      );
    } catch (error) {
      if (error instanceof MalformedFileError) return this.block(path, error.message);
      if (errorCodeOf(error) === "") throw error;
      this.skip(path, `cannot read meta.properties (${errorCodeOf(error)}); ${remedy}`);
    }
  }

  checkFeatures(features: readonly Feature[], isMultiNode: boolean): void {
    for (const { name, level, maxSupported } of features) {
      const problem = unsupportedLevel(new Map([[name, level]]));
      const upgrade = `upgrade Kafka and this level, ${MIRROR}`;
      if (problem !== null) this.block(name, `${problem}; upgrade Takhin, ${MIRROR}`);
      else if (name !== METADATA_VERSION || !isMultiNode) continue;
      else if (level < IBP_3_7_IV0 || maxSupported < IBP_3_9_IV0) {
        this.block(
          name,
          `it is ${level}; several nodes need 15 and Kafka 3.9 or later; ${upgrade}`,
        );
      } else if (!TESTED_LEVELS.includes(level) || !TESTED_LEVELS.includes(maxSupported)) {
        this.warn(name, `several nodes are tested only with Kafka 3.9 and 4.4; ${upgrade}`);
      }
    }
  }

  /** Returns the number of voters. `quorum` is null if it has no leader. */
  checkQuorum(quorum: Quorum | null): number | void {
    if (quorum === null) return this.block("quorum", "it has no leader; start the controllers");
    const { id } = this;
    const voters = quorum.currentVoters.map(({ replicaId }) => replicaId);
    const down = stalledVoters(quorum).map(({ replicaId }) => replicaId);
    const remaining = voters.filter((each) => each !== id && !down.includes(each));
    if (!voters.includes(id)) {
      const isBroker = this.config.list("process.roles").includes("broker");
      const isKnown = isBroker || quorum.observers.some(({ replicaId }) => replicaId === id);
      if (!isKnown) this.block("node.id", `node ${id} is not in the quorum; ${CHECK_OPTIONS}`);
    } else if (voters.length === 1) {
      this.warn("quorum", `node ${id} is the only voter; no leader is elected while it is stopped`);
    } else if (remaining.length <= voters.length / 2) {
      const remedy = voters.length === 2 ? `add a third voter, ${MIRROR}` : `start voter ${down}`;
      this.block("quorum", `no majority while node ${id} is stopped; ${remedy}`);
    }
    return voters.length;
  }

  checkPartitions(
    partitions: readonly layout.ClusterPartition[],
    topics: readonly configs.DescribedConfigs[],
    brokerCount: number,
  ): void {
    const minIsr = new Map<string, number>();
    for (const { name, error, configs: entries } of topics) {
      const values = configs.configValues(entries);
      minIsr.set(name, Number(values[MIN_ISR]));
      if (error !== null) this.skip(name, `DescribeConfigs failed with ${error.errorName}`);
      if (values[TIERED] !== "true") continue;
      this.block(name, `Takhin cannot read Kafka's remote segments; disable ${TIERED}, ${MIRROR}`);
    }
    const stopped = `while node ${this.id} is stopped; raise the replication factor`;
    for (const { leader, replicas, inSync, ...partition } of partitions) {
      const name = layout.partitionLabel(partition);
      if (leader === null) this.block(name, "offline; start the brokers that have the replicas");
      else if (inSync.length < replicas.length) {
        this.block(name, 'under-replicated; start all brokers, and run "takhin cluster wait"');
      } else if (brokerCount === 1 || !inSync.includes(this.id)) continue;
      else if (inSync.length === 1) this.block(name, `offline ${stopped}`);
      else if (inSync.length <= minIsr.get(partition.topic)!) {
        this.block(name, `below ${MIN_ISR} ${stopped}, or lower the minimum`);
      }
    }
  }
}

export const clusterPreflight: Command = {
  name: "cluster preflight",
  summary: "Check whether Takhin can replace a node of a running Kafka cluster",
  usage: "cluster preflight --config FILE [OPTION]...",
  options: { ...CONFIG_OPTIONS, ...CONNECT_OPTIONS, json: JSON_OPTION },
  notes:
    "Run it on the node's host before you stop Kafka. It changes nothing, and exits with 1 if it\n" +
    "finds a blocker. It needs Describe and DescribeConfigs on the cluster and all topics, and Read\n" +
    "on the topics to check their message format. A check that cannot run is listed as unknown.",
  async run(args) {
    const path = args.text("config");
    if (path === undefined) throw new ArgumentError("missing option: --config FILE");
    const preflight = new Preflight();
    await preflight.run(args, path);
    const { blockers, warnings, unknown: { warnings: unknown } } = preflight;
    const verdict = unknown.length > 0
      ? "No blockers, but some checks could not run."
      : "No blockers.";
    printResult(args, { blockers, warnings, unknown }, [
      ...findingLines("Warning", warnings),
      ...findingLines("Unknown", unknown),
      ...findingLines("Blocker", blockers),
      blockers.length > 0 ? "Fix the blockers before you replace the node." : verdict,
    ]);
    return blockers.length > 0 ? ExitCode.FAILED : ExitCode.OK;
  },
};
