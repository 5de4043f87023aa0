/** A topic, and a sink that writes it to two tables through proxies. A fault can fall between their commits. */
import { createTopicIfMissing } from "../../../../client/admin/create_topic.ts";
import { EARLIEST, listOffsets } from "../../../../client/consumer/reader.ts";
import { produceValues } from "../../../support/client/topic_contents.ts";
import { readCommitted } from "../../../support/committed_records.ts";
import type { Lakehouse } from "../../../support/connect/iceberg/lakehouse.ts";
import { requireSame } from "../../report.ts";
import { type OperatedNode, PARTITIONS } from "../operated_node.ts";
import { CommitProxy, type Exchange, type Step } from "./commit_proxy.ts";

const RECORDS_PER_PARTITION = 5;

export class Pipeline implements AsyncDisposable {
  /** The name of the topic, the connector and the namespace. */
  readonly name: string = `faults_${crypto.randomUUID().slice(0, 8)}`;
  readonly tables: readonly string[] = [`${this.name}.a`, `${this.name}.b`];
  /** The Connect types of the next records' fields. All but `id` are null. */
  readonly fields: Record<string, string> = { id: "int32" };
  catalog!: CommitProxy;
  s3!: CommitProxy;
  /** Every record that a consumer has seen, even if the topic has lost it since. */
  private readonly expected = new Set<string>();
  private nextId = 0;
  private trap: { readonly step: Step; exchange?: Exchange } | null = null;

  private constructor(readonly node: OperatedNode, readonly lake: Lakehouse) {}

  static async start(node: OperatedNode, lake: Lakehouse): Promise<Pipeline> {
    await using resources = new AsyncDisposableStack();
    const pipeline = new Pipeline(node, lake);
    const intercepts = (exchange: Exchange) => pipeline.intercepts(exchange);
    pipeline.catalog = resources.use(await CommitProxy.start(lake.catalogUrl, intercepts));
    pipeline.s3 = resources.use(await CommitProxy.start(lake.s3.endpoint, intercepts));
    await pipeline.createTopic();
    await pipeline.configure();
    resources.move();
    return pipeline;
  }

  async configure(commitIntervalMs = 1_000): Promise<void> {
    await this.node.api.put(this.name, {
      ...this.lake.sinkConfig,
      "topics": this.name,
      "iceberg.catalog.uri": this.catalog.url,
      "iceberg.catalog.s3.endpoint": this.s3.url,
      "iceberg.tables": this.tables.join(),
      "iceberg.tables.auto-create-enabled": "true",
      "iceberg.tables.evolve-schema-enabled": "true",
      "iceberg.control.commit.interval-ms": `${commitIntervalMs}`,
      "value.converter": "JsonConverter",
      "transforms": "origin",
      "transforms.origin.type": "org.apache.kafka.connect.transforms.InsertField$Value",
      "transforms.origin.partition.field": "kafka_partition",
      "transforms.origin.offset.field": "kafka_offset",
    });
  }

  async createTopic(): Promise<void> {
    using client = this.node.process.client();
    await createTopicIfMissing(client, this.name, { partitions: PARTITIONS.length });
  }

  async produce(partitions: readonly number[] = PARTITIONS): Promise<void> {
    using client = this.node.process.client();
    const fields = Object.entries(this.fields).map(([field, type]) => ({
      field,
      type,
      optional: true,
    }));
    const next = () =>
      JSON.stringify({ schema: { type: "struct", fields }, payload: { id: this.nextId++ } });
    for (const partition of partitions) {
      const values = Array.from({ length: RECORDS_PER_PARTITION }, next);
      await produceValues(client, this.name, values, partition);
    }
  }

  /** Runs `trigger`, and returns the sink's next request of the step, which the server has not received. */
  async hold(step: Step, trigger: () => unknown = () => this.produce()): Promise<Exchange> {
    this.trap = { step };
    await trigger();
    return await this.node.waitFor(this.name, `the ${step}`, () => this.trap?.exchange);
  }

  killWorker(): void {
    Deno.kill(this.node.workerPid(this.name), "SIGKILL");
  }

  /** Adds the topic's records to those that the tables must have. */
  async consume(): Promise<void> {
    const { node, name, expected } = this;
    using client = node.process.client();
    for (const [partition, start] of await listOffsets(client, name, PARTITIONS, EARLIEST)) {
      const { records } = await readCommitted(client, name, partition, start);
      for (const { offset, value } of records) {
        expected.add(`${partition} ${offset} ${JSON.parse(atob(value!)).payload.id}`);
      }
    }
  }

  /** Once the sink has committed its offsets, each table must have each record exactly once. */
  async verify(): Promise<void> {
    const { node, name, expected } = this;
    await node.waitUntilDrained(name, name);
    await this.consume();
    const duckDb = await this.lake.reader("DuckDB");
    for (const table of this.tables) {
      const rows = await duckDb.sql(`SELECT kafka_partition, kafka_offset, id FROM lake.${table}`);
      const lines = rows.map((row) => Object.values(row).join(" "));
      requireSame(lines.sort().join("\n"), [...expected].sort().join("\n"), table);
    }
  }

  async append(partitions?: readonly number[]): Promise<void> {
    await this.produce(partitions);
    await this.verify();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _catalog = this.catalog;
    await using _s3 = this.s3;
    await this.node.api.delete(this.name);
  }

  private intercepts(exchange: Exchange): boolean {
    const { trap } = this;
    if (trap === null || trap.step !== exchange.step || trap.exchange !== undefined) return false;
    trap.exchange = exchange;
    return true;
  }
}
