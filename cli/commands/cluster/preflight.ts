/** `cluster preflight`: checks whether Takhin can replace a Kafka node. It only reads. */
import { isMultiNode } from "../../../broker/authentication/peer_security.ts";
import { describeAcls } from "../../../client/admin/acls.ts";
import * as configs from "../../../client/admin/configs.ts";
import { describeFeatures } from "../../../client/admin/features/levels.ts";
import { describeLogDirs } from "../../../client/admin/log_dirs.ts";
import { readQuorum } from "../../../client/admin/quorum.ts";
import * as layout from "../../../client/admin/reassignment/layout.ts";
import { nullOn, viaBroker } from "../../../client/admin/requests.ts";
import { isAuthorized, topicMetadata } from "../../../client/admin/topics.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { findingLines } from "../../../client/mirror/check/findings.ts";
import { readMessageFormats } from "../../../client/mirror/check/message_formats.ts";
import { METADATA_VERSION } from "../../../cluster/features.ts";
import { settingsKafkaCannotHonor } from "../../../cluster/mixed/rules.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../../config/broker_config.ts";
import { ConfigError } from "../../../config/parse.ts";
import { errorCodeOf, systemFiles } from "../../../lib/fs/files.ts";
import { ArgumentError, type Arguments } from "../../../lib/text/args.ts";
import { readMetaProperties } from "../../../storage/manager/meta_properties.ts";
import { MalformedFileError } from "../../../storage/text_formats.ts";
import { type Command, ExitCode, JSON_OPTION, noArguments } from "../../command.ts";
import { readConfigFile } from "../../config/file.ts";
import { JAAS_FILE } from "../../config/jaas_option.ts";
import { loadRawConfig } from "../../config/load.ts";
import { CONFIG_OPTIONS } from "../../config/options.ts";
import { configValues, type RawConfig } from "../../config/sources.ts";
import { runStartupChecks } from "../../config/startup_checks.ts";
import { runStoredChecks } from "../../config/stored_checks.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printResult } from "./result.ts";
import {
  IBP_3_9_IV0,
  MIGRATION,
  MIN_ISR,
  PreflightChecks,
  TIERED,
  ZOOKEEPER,
} from "./preflight_checks.ts";
import {
  checkDynamicConfigs,
  checkMissingSetting,
  MISSING_SETTING,
  unseenJaasFile,
} from "./preflight_startup.ts";

class Preflight extends PreflightChecks {
  async run(args: Arguments, path: string): Promise<void> {
    const { entries } = readConfigFile(path, "--config");
    const file = new Map(entries.map(({ key, value }) => [key, value.trim().toLowerCase()]));
    const isZooKeeperBroker = file.has("zookeeper.connect") && !file.get("process.roles");
    if (isZooKeeperBroker || file.get(MIGRATION) === "true") return this.block(path, ZOOKEEPER);
    try {
      const settings = loadRawConfig(args, (message) => this.warn("config", message));
      this.config = new BrokerConfig(checkBrokerConfigs(Object.entries(configValues(settings))));
      this.checkFile();
      const failure = "not checked; check --bootstrap-server and --command-config";
      const readCluster = () => withCluster(args, (cluster) => this.read(cluster));
      await this.attempt("block", "cluster", failure, readCluster);
      await this.checkStartup(settings);
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      this.stopAt("config", error.message);
    }
  }

  private stopAt(resource: string, blocker: string): void {
    this.block(resource, blocker);
    this.skip("config", "the checks stopped at an error; fix it, and run this command again");
    // One of these may cause the error, but it is not yet known whether startup accepts them.
    for (const key of this.missing.keys()) this.warn(key, MISSING_SETTING);
  }

  /** Throws `ConfigError` if a node cannot start with the settings. */
  private async checkStartup(settings: RawConfig): Promise<void> {
    const file = configValues(settings);
    const advice = unseenJaasFile(this.config);
    if (advice !== null) return this.stopAt(JAAS_FILE, advice);
    const ignored = [
      ...(await runStartupChecks(settings)).filter(({ key }) => !this.dynamic.has(key)),
      ...checkDynamicConfigs(this, file, this.dynamic),
    ];
    for (const { key, reason } of ignored) this.warn(key, `no effect: ${reason}`);
    for (const [key, value] of this.missing) await checkMissingSetting(this, file, key, value);
    for (const warning of await runStoredChecks(settings)) this.warn("config", warning);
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
      this.readDirectory(path, clusterId);
    }
    if (roles.includes("broker") !== nodes.some((node) => node.id === id)) {
      return this.block(
        "node.id",
        `the cluster has no node ${id} as ${roles}; ` + "check --config and --bootstrap-server",
      );
    }
    if (nodes.length === 1 && nodes[0].id === id) {
      this.warn("cluster", `node ${id} is the only broker; expect an outage while it is stopped`);
    }
    const node = nodes.find((each) => each.id === id && each.isUp) ?? null;
    if (node === null) this.skip("configs", "only a live broker reports its effective configs");
    const sender = viaBroker(cluster, node);
    const resource = configs.brokerResource(node?.id);
    this.checkRunning(await attempt("configs", () => configs.readConfigs(sender, resource)) ?? []);
    await attempt("topics", () => this.readTopics(cluster, nodes));
    const readAcls = () => describeAcls(cluster).catch(nullOn("SECURITY_DISABLED"));
    this.warnOfPrincipalTypes(await attempt("acls", readAcls) ?? []);
    // These requests are last, because they block the connection if there is no controller.
    const voters = await attempt("quorum", async () => this.checkQuorum(await readQuorum(cluster)));
    const moving = await attempt("reassignments", () => layout.listReassignments(cluster));
    for (const name of moving?.map(layout.partitionLabel) ?? []) {
      this.block(name, 'being reassigned; wait, or run "takhin cluster cancel"');
    }
    const hasPeers = isMultiNode(this.config, Math.max(nodes.length, voters ?? 1));
    this.checkFeatures(features, hasPeers);
    const refused = hasPeers ? settingsKafkaCannotHonor(this.config) : [];
    for (const { message } of refused) this.block("config", message);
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
      new Set(each.flatMap(({ logs }) => logs.map(({ topic }) => topic)))
    );
    const hidden = new Set(stored.flatMap((names) => [...names]));
    for (const { name } of topics) hidden.delete(name!);
    for (const name of hidden) this.skip(name, "not checked; this needs Describe on the topic");
    const local = stored[live.findIndex(({ id }) => id === this.id)];
    const hosted = topics.filter(({ name }) => local?.has(name!));
    const denied = new Set(hosted.filter((topic) => isAuthorized(topic, "READ") === false));
    const readable = hosted.filter((topic) => !denied.has(topic));
    const formats = await readMessageFormats(cluster, live, readable);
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

  private readDirectory(path: string, clusterId: string): void {
    const remedy = "run this command on the node's host, as Kafka's user";
    try {
      const meta = readMetaProperties(systemFiles, path);
      if (meta === null) return this.skip(path, `meta.properties not found; ${remedy}`);
      if (meta.clusterId === clusterId && meta.nodeId === this.id) return;
      const owner = `node ${meta.nodeId} of cluster ${meta.clusterId}`;
      this.block(
        path,
        `belongs to ${owner}, not node ${this.id} of ${clusterId}; ` +
          "check --config and --bootstrap-server",
      );
    } catch (error) {
      if (error instanceof MalformedFileError) return this.block(path, error.message);
      if (errorCodeOf(error) === "") throw error;
      this.skip(path, `cannot read meta.properties (${errorCodeOf(error)}); ${remedy}`);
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
    noArguments(args);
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
