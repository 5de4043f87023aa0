/** The databases and connectors of one history. Histories share a node and a PostgreSQL server. */
import type { PostgresConnection } from "../../../../connect/connectors/postgres/connection.ts";
import { until } from "../../../../lib/testing/wait.ts";
import type { ConnectNode } from "../../../support/connect/connect_node.ts";
import type { PostgresServer } from "../../../support/connect/postgres.ts";
import { Allowance } from "./allowance.ts";
import type { Side } from "./guide.ts";
import type { InlineWorkers } from "./inline_workers.ts";

export const SIDES: readonly Side[] = ["source", "sink"];

export interface Servers {
  readonly node: ConnectNode;
  readonly postgres: PostgresServer;
  /** Null if the workers are processes. */
  readonly workers: InlineWorkers | null;
}

export class Pipeline implements AsyncDisposable {
  /** The steps so far, for the message of a failure. */
  readonly transcript: string[] = [];
  /** The code of each problem whose remedy was applied. */
  readonly remedied: string[] = [];
  readonly allowance = new Allowance();

  lastTrace?: string;

  private constructor(
    readonly servers: Servers,
    readonly databaseNames: Readonly<Record<Side, string>>,
    readonly databases: Readonly<Record<Side, PostgresConnection>>,
  ) {}

  static async create(servers: Servers, seed: number): Promise<Pipeline> {
    const { postgres } = servers;
    const names = { source: `shop${seed}`, sink: `warehouse${seed}` };
    await using admin = await postgres.connect();
    // The default strategy writes the template to the WAL, which every other slot then reads.
    for (const side of SIDES) {
      await admin.query(`CREATE DATABASE ${names[side]} OWNER administrator STRATEGY FILE_COPY`);
    }
    const source = await postgres.connect(names.source);
    const sink = await postgres.connect(names.sink);
    // A paused task that retains its locks would otherwise make the history hang.
    for (const each of [source, sink]) await each.query("SET lock_timeout = '60s'");
    return new Pipeline(servers, names, { source, sink });
  }

  connector(side: Side): string {
    return `${this.databaseNames.source}-${side}`;
  }

  async execute(side: Side, sql: string): Promise<void> {
    this.transcript.push(`${side} SQL: ${sql}`);
    await this.databases[side].query(sql);
  }

  /** `path` is relative to the connector's URL. */
  call<T>(side: Side, method: string, path: string, body?: unknown): Promise<T> {
    if (method !== "GET") this.transcript.push(`${side}: ${method} ${path}`);
    return this.servers.node.api.call(method, `/connectors/${this.connector(side)}/${path}`, body);
  }

  kill(side: Side): void {
    const { node, workers } = this.servers;
    const pid = node.workerPid(this.connector(side));
    this.transcript.push(`${side}: kill the worker`);
    if (workers !== null) return workers.kill(pid);
    try {
      Deno.kill(pid, "SIGKILL");
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { servers: { node, postgres }, databaseNames } = this;
    for (const side of SIDES) {
      await node.api.send("DELETE", `/connectors/${this.connector(side)}`);
      await this.databases[side].close();
    }
    await using admin = await postgres.connect();
    const activeSlots = "SELECT FROM pg_replication_slots WHERE active AND database = $1";
    await until(async () =>
      (await admin.query(activeSlots, [databaseNames.source])).rowCount === 0
    );
    for (const side of SIDES) await admin.query(`DROP DATABASE ${databaseNames[side]} (FORCE)`);
  }
}
