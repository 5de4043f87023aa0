/** The connectors and applications of the drill. Each processes the same consecutive numbers. */
import { fileURLToPath } from "node:url";
import { until } from "../../../lib/testing/wait.ts";
import { connectionConfig } from "../../support/connect/cdc/connection_config.ts";
import { appendLines, fileSource, waitForValues } from "../../support/connect/connect_node.ts";
import type { PostgresServer } from "../../support/connect/postgres.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { waitForObjects } from "../../support/connect/s3_objects.ts";
import type { S3Server } from "../../support/s3_server.ts";
import type { SecuredCluster } from "./secured_cluster.ts";

/** The name ends like a topic ID, and its archive shares the directory `topics/` with tiered storage. */
const TABLE = "customer_order_history";
export const CHANGES = `shop.public.${TABLE}`;
export const MIRROR = `mirror.public.${TABLE}`;

const APPLICATION = fileURLToPath(new URL("application.ts", import.meta.url));
const USER = { username: "app", password: "app-password" };
const SCHEMALESS = {
  "key.converter": "StringConverter",
  "value.converter": "JsonConverter",
  "value.converter.schemas.enable": "false",
};

export const numbers = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

export class Workload implements AsyncDisposable {
  /** The jobs that the current application process has completed. */
  private jobs: number[] = [];
  private application: RunningProgram | null = null;

  constructor(
    private readonly cluster: SecuredCluster,
    private readonly postgres: PostgresServer,
    private readonly s3: S3Server,
  ) {}

  async create(): Promise<void> {
    const { cluster, cluster: { api }, s3 } = this;
    await this.sql(`CREATE TABLE ${TABLE} (id int PRIMARY KEY);
      CREATE PUBLICATION dbz_publication FOR ALL TABLES`);
    await cluster.shell(`
      touch files/lines
      echo ${USER.password} | takhin user add app
      takhin acl add app all --topic '*'
      takhin acl add app all --group '*'
      takhin acl add app all --transactional-id word-count --prefix
      for topic in jobs words word-counts ${CHANGES}; do takhin topic create $topic; done`);
    this.startApplication();
    for (const name of ["shop", "mirror"]) {
      await api.put(name, {
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        "topic.prefix": name,
        "slot.name": name,
        ...connectionConfig(this.postgres),
        ...SCHEMALESS,
      });
    }
    await api.put("archive", {
      "connector.class": "io.confluent.connect.s3.S3SinkConnector",
      "topics": CHANGES,
      "store.url": s3.endpoint,
      "s3.bucket.name": s3.bucket,
      "s3.region": s3.env.AWS_REGION,
      "aws.access.key.id": s3.accessKeyId,
      "aws.secret.access.key": s3.secretAccessKey,
      "format.class": "io.confluent.connect.s3.format.json.JsonFormat",
      "flush.size": "1",
      ...SCHEMALESS,
    });
    for (const name of ["complete", "cut"]) await api.put(name, fileSource("lines", name));
  }

  /** Its state directory is on another machine, so it survives with changes that the cluster loses. */
  startApplication(): void {
    const args = [JSON.stringify(this.cluster.connection(USER)), this.cluster.path("state")];
    const command = [Deno.execPath(), "run", "--allow-all", APPLICATION, ...args];
    this.jobs = [];
    this.application = new RunningProgram("the application", command, {
      env: { NO_COLOR: "1" },
      onLines: (lines) => this.jobs.push(...lines.map(Number)),
    });
  }

  async write(first: number, last: number): Promise<void> {
    await this.sql(`INSERT INTO ${TABLE} SELECT generate_series(${first}, ${last})`);
    await appendLines(this.cluster.path("files/lines"), ...numbers(first, last).map(String));
    await this.cluster.shell(`
      seq ${first} ${last} | takhin produce jobs
      seq ${first} ${last} | sed 's/.*/word/' | takhin produce words`);
  }

  /** Has the effect of a commit that the connector confirmed to PostgreSQL after the last upload. */
  async advanceSlot(name: string): Promise<void> {
    await using connection = await this.postgres.connect();
    await connection.query("CREATE TABLE unrelated ()");
    const advance = `SELECT pg_replication_slot_advance(slot_name, pg_current_wal_lsn())
      FROM pg_replication_slots WHERE slot_name = $1 AND NOT active`;
    await until(
      async () => (await connection.query(advance, [name])).rows.length > 0,
      "an idle slot",
    );
  }

  /** Waits for at least `count` records. */
  async values(topic: string, count: number): Promise<number[]> {
    using client = this.cluster.client();
    const values = await waitForValues(client, topic, count).catch((error) => {
      throw new Error(`${error.message}; the application logged: ${this.application!.stderr}`);
    });
    return values.map((value) =>
      topic.endsWith(TABLE) ? JSON.parse(value!).after.id : Number(value)
    );
  }

  completedJobs(count: number): Promise<number[]> {
    const find = () => this.jobs.length < count ? undefined : this.jobs.toSorted((a, b) => a - b);
    return this.application!.waitForOutput(find, `${count} jobs`);
  }

  /** Waits for at least `count` objects, and returns their contents by key. */
  archive(count: number): Promise<Map<string, string>> {
    return waitForObjects(this.s3, `topics/${CHANGES}/`, count);
  }

  private async sql(statement: string): Promise<void> {
    await using connection = await this.postgres.connect();
    await connection.query(statement);
  }

  async killApplication(): Promise<void> {
    await this.application?.kill();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.killApplication();
  }
}
