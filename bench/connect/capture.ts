/** One source connector with its table, replication slot and topic. */
import type { ClusterClient } from "../../client/cluster.ts";
import type { PostgresConnection } from "../../connect/connectors/postgres/connection.ts";
import { waitFor } from "../../lib/testing/wait.ts";
import { connectionConfig } from "../../tests/support/connect/cdc/connection_config.ts";
import type { ConnectorConfig } from "../../tests/support/connect/connect_api.ts";
import type { PostgresServer } from "../../tests/support/connect/postgres.ts";
import type { Broker } from "../brokers/broker.ts";
import type { Runtime } from "./runtimes.ts";
import { createTable, insertRows } from "./table.ts";
import { CapturedTopic } from "./topic.ts";

/** Each poll costs the broker CPU time, and the interval limits the precision of durations. */
export const POLL = { intervalMs: 20, timeoutMs: 900_000 };

/** The services that all workloads share. */
export interface Services {
  readonly broker: Broker;
  readonly client: ClusterClient;
  readonly postgres: PostgresServer;
  readonly sql: PostgresConnection;
}

/** With its default batch sizes and poll interval, Debezium is slower. Takhin ignores these keys. */
export const TUNING = {
  "max.batch.size": "8192",
  "max.queue.size": "32768",
  "poll.interval.ms": "10",
  "producer.override.batch.size": "524288",
  "producer.override.linger.ms": "20",
};

export function jsonConverters(hasSchemas: boolean): ConnectorConfig {
  return Object.fromEntries(["key", "value"].flatMap((part) => [
    [`${part}.converter`, "org.apache.kafka.connect.json.JsonConverter"],
    [`${part}.converter.schemas.enable`, String(hasSchemas)],
  ]));
}

export class Capture implements AsyncDisposable {
  private static count = 0;
  /** The name of the connector, table, publication and slot. */
  readonly name = `orders_${++Capture.count}`;
  readonly topic: CapturedTopic;
  private rows = 0;
  private isRunning = false;

  private constructor(private readonly services: Services, readonly runtime: Runtime) {
    this.topic = new CapturedTopic(services.client, `${this.name}.public.${this.name}`);
  }

  /** Creates the topic and a table with `rows` rows, but not the connector. */
  static async create(services: Services, runtime: Runtime, rows: number): Promise<Capture> {
    const capture = new Capture(services, runtime);
    await services.broker.createTopic(capture.topic.name);
    await createTable(services.sql, capture.name);
    await capture.insert(rows);
    return capture;
  }

  async insert(rows: number, transactionRows?: number): Promise<void> {
    const firstId = this.rows + 1;
    this.rows += rows;
    await insertRows(this.services.sql, this.name, { firstId, rows, transactionRows });
  }

  async start(config: ConnectorConfig): Promise<void> {
    const { name } = this;
    await this.runtime.api.put(name, {
      "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
      ...connectionConfig(this.services.postgres),
      "plugin.name": "pgoutput",
      "topic.prefix": name,
      "slot.name": name,
      "publication.name": name,
      "table.include.list": `public.${name}`,
      ...config,
    });
    this.isRunning = true;
  }

  async pause(): Promise<void> {
    await this.runtime.api.call("PUT", `/connectors/${this.name}/pause`);
    await this.runtime.api.waitForTask(this.name, "PAUSED");
  }

  async resume(): Promise<void> {
    await this.runtime.api.call("PUT", `/connectors/${this.name}/resume`);
  }

  /** Waits until the topic has all rows, and returns the seconds since it first grew beyond `offset`. */
  async catchUp(offset = 0): Promise<number> {
    const { topic } = this;
    const hasGrown = async () => await topic.lastStableOffset() > offset || null;
    await waitFor(hasGrown, `a record in ${topic.name}`, POLL);
    const startMs = performance.now();
    const isComplete = async () => await topic.endsWith(this.rows) || null;
    await waitFor(isComplete, `row ${this.rows} in ${topic.name}`, POLL);
    return (performance.now() - startMs) / 1000;
  }

  /** Waits until the connector has finished its snapshot and opened the replication stream. */
  async waitForStreaming(): Promise<void> {
    const isStreaming = async () =>
      (await this.services.sql.query(
        `SELECT 1 FROM pg_stat_replication JOIN pg_replication_slots ON active_pid = pid
         WHERE slot_name = $1 AND state IN ('catchup', 'streaming')`,
        [this.name],
      )).rows[0];
    await waitFor(isStreaming, `${this.name} to stream`, POLL);
  }

  /** Deletes the connector and its slot, and throws unless the topic has each row exactly once. */
  async finish(): Promise<void> {
    await this.stop();
    await this.topic.verify(this.rows);
  }

  private async stop(): Promise<void> {
    if (!this.isRunning) return;
    this.isRunning = false;
    await this.runtime.api.delete(this.name);
    const dropSlot = async () =>
      (await this.services.sql.query(
        `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots
         WHERE slot_name = $1 AND NOT active`,
        [this.name],
      )).rows[0];
    await waitFor(dropSlot, `${this.name} to release its slot`, { intervalMs: POLL.intervalMs });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    await this.services.sql.query(`DROP PUBLICATION ${this.name}; DROP TABLE ${this.name}`);
    await this.services.broker.deleteTopic(this.topic.name);
  }
}
