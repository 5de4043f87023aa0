/** Three nodes that copy tables from one PostgreSQL server to another, with a CDC source and a sink. */
import { createTopicIfMissing } from "../../../client/admin/create_topic.ts";
import { requireNoError } from "../../../client/cluster.ts";
import { assert } from "../../../lib/testing/assert.ts";
import { waitFor } from "../../../lib/testing/wait.ts";
import { CreateAcls } from "../../../protocol/messages/30_create_acls.ts";
import { ConnectApi, type ConnectorConfig } from "../../support/connect/connect_api.ts";
import { connectionConfig } from "../../support/connect/cdc/connection_config.ts";
import type { PostgresServer } from "../../support/connect/postgres.ts";
import { basic } from "../../support/credentials.ts";
import { SECURED } from "../../support/secured_broker.ts";
import type { ClusterProcesses } from "../processes.ts";
import { PARTITIONS, topicOf } from "./change_reader.ts";
import { TABLES } from "./source_writes.ts";

export const CONNECTORS = ["source", "sink"] as const;
export type ConnectorName = typeof CONNECTORS[number];

export const FEATURES = ["acls", "encryption", "compaction"] as const;
export type Feature = typeof FEATURES[number];

const POLL = { intervalMs: 200 };

/** The protocol's codes for the ACLs that the connectors need. */
const ACL = { topic: 2, group: 3, prefixed: 4, all: 2, allow: 3 } as const;

/** The reader and the sink must see each record before the cleaner can remove it. */
const COMPACTION_LAG_MS = 120_000;

export function brokerConfigs(features: readonly Feature[], keysFile: string) {
  return {
    "takhin.http.address": "127.0.0.1:0",
    "offsets.topic.num.partitions": "3",
    "transaction.state.log.num.partitions": "3",
    "min.insync.replicas": "2",
    ...features.includes("acls") && {
      ...SECURED,
      // The test's own client is anonymous, and the connectors run as alice.
      "listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0",
      "inter.broker.listener.name": "PLAINTEXT",
      "super.users": "User:ANONYMOUS",
    },
    ...features.includes("encryption") && { "takhin.encryption.keys.file": keysFile },
    // These also apply to Connect's own topics.
    ...features.includes("compaction") && {
      "log.roll.ms": "5000",
      "log.cleaner.backoff.ms": "1000",
      "log.cleaner.min.cleanable.ratio": "0.01",
    },
  };
}

export class Pipeline {
  /** The nodes that are running and not paused. */
  readonly available: Set<number>;

  constructor(
    readonly cluster: ClusterProcesses,
    readonly databases: Readonly<Record<ConnectorName, PostgresServer>>,
    private readonly features: readonly Feature[],
  ) {
    this.available = new Set(cluster.ids);
  }

  async createTopics(): Promise<void> {
    using client = this.cluster.client();
    const configs = {
      ...this.features.includes("encryption") && { "takhin.encryption": "true" },
      ...this.features.includes("compaction") &&
        { "cleanup.policy": "compact", "min.compaction.lag.ms": String(COMPACTION_LAG_MS) },
    };
    if (this.features.includes("acls")) {
      const resources = [[ACL.topic, "shop."], [ACL.group, "connect-"]] as const;
      const creations = resources.map(([resourceType, resourceName]) => ({
        ...{ resourceType, resourceName, resourcePatternType: ACL.prefixed },
        ...{ principal: "User:alice", host: "*", operation: ACL.all, permissionType: ACL.allow },
      }));
      const { results } = await client.request(CreateAcls, { creations });
      for (const { errorCode, errorMessage } of results) requireNoError(errorCode, errorMessage);
    }
    for (const table of TABLES) {
      const settings = { partitions: PARTITIONS[table], replicationFactor: 3, configs };
      await createTopicIfMissing(client, topicOf(table), settings);
    }
  }

  /** Creates the connector, or replaces its config. */
  configure(name: ConnectorName, overrides: ConnectorConfig = {}): Promise<void> {
    return this.call("PUT", name, "config", { ...this.configOf(name), ...overrides });
  }

  /** Retries while the cluster is recovering from a fault. */
  async call(method: string, name: ConnectorName, path: string, body?: unknown): Promise<void> {
    const send = async () => {
      const response = await this.api.send(method, `/connectors/${name}/${path}`, body);
      return response.status >= 500 || response.status === 409 ? null : response;
    };
    const response = await waitFor(send, `${method} ${name}/${path}`, POLL);
    assert(response.status < 300, `${method} ${name}/${path}: ${JSON.stringify(response.body)}`);
  }

  /** Waits until the connector's first task runs on an available node, and returns that node. */
  ownerOf(name: ConnectorName): Promise<number> {
    const poll = async () => {
      const [task] = await this.tasksOf(name);
      const owns = (id: number) => task.worker_id?.endsWith(`:${this.cluster.addressOf(id).port}`);
      return task?.state === "RUNNING" ? [...this.available].find(owns) : null;
    };
    return waitFor(poll, `the ${name} to run`, POLL);
  }

  /** Returns the PID of the connector's latest worker process on a node. */
  workerOn(id: number, name: ConnectorName): number {
    return this.cluster.logOf(id).findLast(({ message, connector }) =>
      message === "started a Connect worker" && connector === name
    )!.pid as number;
  }

  async isSnapshotComplete(): Promise<boolean> {
    type Offsets = { offsets: { offset: { snapshot?: string } }[] };
    const { status, body } = await this.api.send<Offsets>("GET", "/connectors/source/offsets");
    return status === 200 && body.offsets.some(({ offset }) => offset.snapshot === undefined);
  }

  /** Returns none if the status is unavailable. */
  async statusesOf(name: ConnectorName) {
    type Status = Awaited<ReturnType<ConnectApi["status"]>>;
    const { status, body } = await this.api.send<Status>("GET", `/connectors/${name}/status`);
    return status === 200 ? body.tasks : [];
  }

  /** Throws if a task needs a manual restart. */
  async tasksOf(name: ConnectorName) {
    const tasks = await this.statusesOf(name);
    const failed = tasks.find(({ state }) => state === "FAILED");
    assert(failed === undefined, `a task of the ${name} failed: ${failed?.trace}`);
    return tasks;
  }

  private get api(): ConnectApi {
    const [id] = this.available;
    const { address } = this.cluster.logOf(id)
      .find(({ message }) => message === "listening for HTTP")!;
    const headers = this.features.includes("acls") ? basic("alice", "alice-secret") : {};
    return new ConnectApi(`${address}/connect`, headers);
  }

  private configOf(name: ConnectorName): ConnectorConfig {
    const server = this.databases[name];
    if (name === "source") {
      return {
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        ...connectionConfig(server),
        "topic.prefix": "shop",
        "table.include.list": TABLES.map((table) => `public.${table}`).join(),
        "publication.autocreate.mode": "filtered",
      };
    }
    return {
      "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
      "topics": TABLES.map(topicOf).join(),
      "connection.url": `jdbc:postgresql://${server.host}:${server.port}/postgres`,
      "connection.username": server.user,
      "connection.password": server.password,
      "insert.mode": "upsert",
      "primary.key.mode": "record_key",
      "delete.enabled": "true",
      "schema.evolution": "basic",
      // Small batches often end between the two events of a key change.
      "consumer.override.max.poll.records": "100",
    };
  }
}
