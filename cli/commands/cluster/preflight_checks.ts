/** The rules of `cluster preflight`. They turn facts into findings, and do no I/O. */
import { RACK_AWARE_SELECTOR } from "../../../broker/fetch/replica_selector.ts";
import * as configs from "../../../client/admin/configs.ts";
import { type Feature } from "../../../client/admin/features/levels.ts";
import { type Quorum, stalledVoters } from "../../../client/admin/quorum.ts";
import * as layout from "../../../client/admin/reassignment/layout.ts";
import { Findings } from "../../../client/mirror/check/findings.ts";
import { METADATA_VERSION, unsupportedLevel } from "../../../cluster/features.ts";
import { BrokerConfig, brokerConfigKey } from "../../../config/broker_config.ts";
import { addressOf } from "../../../config/parse.ts";
import { isSecurityKey } from "../../../config/security/keys.ts";
import { READ_AT_START, STARTUP_ONLY_KEYS } from "../../../config/startup_keys.ts";
import { findAssignor } from "../../../coordinator/group/consumer/assignors/mod.ts";
import { HTTP_SERVICES } from "../../../server/service_process/services.ts";
import { HTTP_ADDRESS } from "../../node/start_options.ts";

export const MIN_ISR = "min.insync.replicas";
export const TIERED = "remote.storage.enable";
export const MIGRATION = "zookeeper.metadata.migration.enable";
export const ZOOKEEPER =
  'Takhin does not support ZooKeeper; finish the migration to KRaft, or use "takhin mirror"';
const IDENTITY_KEYS: readonly string[] = ["process.roles", "log.dirs", "metadata.log.dir"];
const FILE_ONLY_KEYS: readonly string[] = [...STARTUP_ONLY_KEYS, "config.providers"];
/** `checkFile` covers these keys, and Kafka's default would be invalid or misleading advice. */
const NOT_COMPARED = /^(broker\.id$|log\.dir$|group\.consumer\.assignors$|remote\.log\.|takhin\.)/;

/** Controllers register from this `metadata.version` (KIP-919), which reveals their software. */
const IBP_3_7_IV0 = 15;
/** Kafka 3.9 is the last release that can migrate from ZooKeeper. */
export const IBP_3_9_IV0 = 21;
const TESTED_LEVELS: readonly number[] = [IBP_3_9_IV0, 33];

export class PreflightChecks extends Findings {
  /** Its warnings are the checks that could not run. */
  readonly unknown: Findings = new Findings();
  /** The node's dynamic configs that differ from the file, except secrets. */
  protected readonly dynamic: Map<string, string> = new Map();
  /** The security settings that the node runs with and the file lacks. A secret's value is null. */
  protected readonly missing: Map<string, string | null> = new Map();
  config: BrokerConfig = new BrokerConfig(new Map());

  protected get id(): number {
    return this.config.number("node.id");
  }

  protected skip(resource: string, reason: string): void {
    this.unknown.warn(resource, reason);
  }

  /** Finds the settings with which a node starts, but does not behave like Kafka. */
  checkFile(): void {
    const { config } = this;
    const isSet = (key: string): boolean => config.staticConfigs.has(key);
    const logDirs = isSet("log.dir") ? "log.dir" : "log.dirs";
    for (const key of ["process.roles", "node.id", "listeners", logDirs]) {
      if (!isSet(key)) this.block(key, "Takhin's default is not Kafka's; set it in the file");
    }
    this.checkHttpPorts();
    if (config.boolean("remote.log.storage.system.enable")) {
      this.block(
        "config",
        `Takhin cannot share Kafka's tiered storage; disable it, or use "takhin mirror"`,
      );
    }
    if ((config.text("replica.selector.class") || RACK_AWARE_SELECTOR) !== RACK_AWARE_SELECTOR) {
      this.warn("replica.selector.class", `no effect; Takhin has only ${RACK_AWARE_SELECTOR}`);
    }
    for (const name of config.list("group.consumer.assignors").filter((n) => !findAssignor(n))) {
      this.block("group.consumer.assignors", `Takhin cannot load ${name}; use uniform or range`);
    }
  }

  private checkHttpPorts(): void {
    const { config } = this;
    const { host, port } = addressOf(HTTP_ADDRESS);
    const dedicated = HTTP_SERVICES.flatMap(({ dedicatedAddress }) => dedicatedAddress ?? [])
      .filter(({ hasDefault }) => hasDefault?.((key) => config.value(key)) ?? true);
    const services = [{ key: "takhin.http.address", portOffset: 0 }, ...dedicated];
    for (const { key, portOffset } of services) {
      if (config.staticConfigs.has(key)) continue;
      this.warn(
        key,
        `Takhin opens ${host}:${port + portOffset} if it is free; ` +
          "if another program needs it, set another address, or an empty value",
      );
    }
  }

  /** Compares the file with the configs that the cluster reports for the node. */
  checkRunning(running: readonly configs.ConfigEntry[]): void {
    for (const { name, value, source } of running) {
      if (name === MIGRATION && value === "true") this.block("cluster", ZOOKEEPER);
      const key = brokerConfigKey(name);
      if (key === undefined || NOT_COMPARED.test(name)) continue;
      const own = this.config.value(name) ?? "";
      const isUsed = key.unused === undefined;
      const isMissing = source === "static" && !this.config.staticConfigs.has(name);
      if (value === own) continue;
      if (source === "broker" || source === "cluster") {
        if (FILE_ONLY_KEYS.includes(name) || READ_AT_START.some((base) => name.endsWith(base))) {
          this.block(name, "Takhin ignores the dynamic config; move its settings to the file");
        } else if (value !== null) this.dynamic.set(name, value);
      } else if (IDENTITY_KEYS.includes(name) && value !== null) {
        this.block(
          name,
          `the node runs with "${value}", not "${own}"; set that value, ` +
            "or check --config and --bootstrap-server",
        );
      } else if (isMissing && isUsed && isSecurityKey(name)) {
        this.missing.set(name, value);
      } else if (value !== null && key.type !== "password" && (isUsed || isMissing)) {
        const remedy = isUsed ? "to keep it, set it in the file" : key.unused;
        this.warn(name, `"${value}" now, but "${own}" with Takhin; ${remedy}`);
      }
    }
  }

  checkFeatures(features: readonly Feature[], isMultiNode: boolean): void {
    for (const { name, level, maxSupported } of features) {
      const problem = unsupportedLevel(new Map([[name, level]]));
      if (problem !== null) this.block(name, `${problem}; upgrade Takhin, or use "takhin mirror"`);
      if (problem !== null || name !== METADATA_VERSION || !isMultiNode) continue;
      if (level < IBP_3_7_IV0 || maxSupported < IBP_3_9_IV0) {
        this.block(
          name,
          `it is ${level}; several nodes need 15 and Kafka 3.9 or later; ` +
            'upgrade Kafka and this level, or use "takhin mirror"',
        );
      } else if (!TESTED_LEVELS.includes(level) || !TESTED_LEVELS.includes(maxSupported)) {
        this.warn(
          name,
          "several nodes are tested only with Kafka 3.9 and 4.4; " +
            'upgrade Kafka and this level, or use "takhin mirror"',
        );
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
      if (!isKnown) {
        this.block(
          "node.id",
          `node ${id} is not in the quorum; check --config and --bootstrap-server`,
        );
      }
    } else if (voters.length === 1) {
      this.warn("quorum", `node ${id} is the only voter; no leader is elected while it is stopped`);
    } else if (remaining.length <= voters.length / 2) {
      this.block(
        "quorum",
        voters.length === 2
          ? `no majority while node ${id} is stopped; add a third voter, or use "takhin mirror"`
          : `no majority while node ${id} is stopped; start voter ${down}`,
      );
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
      this.block(
        name,
        `Takhin cannot read Kafka's remote segments; disable ${TIERED}, or use "takhin mirror"`,
      );
    }
    for (const { leader, replicas, inSync, ...partition } of partitions) {
      const name = layout.partitionLabel(partition);
      if (leader === null) this.block(name, "offline; start the brokers that have the replicas");
      else if (inSync.length < replicas.length) {
        this.block(name, 'under-replicated; start all brokers, and run "takhin cluster wait"');
      } else if (brokerCount > 1 && inSync.includes(this.id)) {
        this.checkSpareReplicas(name, inSync.length, minIsr.get(partition.topic)!);
      }
    }
  }

  /** Checks that a partition stays writable while this node, which is in its ISR, is stopped. */
  private checkSpareReplicas(name: string, isrSize: number, minIsr: number): void {
    const { id } = this;
    if (isrSize === 1) {
      this.block(name, `offline while node ${id} is stopped; raise the replication factor`);
    } else if (isrSize <= minIsr) {
      this.block(
        name,
        `below ${MIN_ISR} while node ${id} is stopped; ` +
          "raise the replication factor, or lower the minimum",
      );
    }
  }
}
