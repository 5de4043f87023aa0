/** A node with the API and the command line, for tests of exports and imports. */
import { produceBatch, transact } from "../../support/wire_records.ts";
import { type Configs, createTopic } from "../../support/test_broker.ts";
import type { WireClient } from "../../support/wire_client.ts";
import { type Run, run } from "../../../cli/testing/run.ts";
import { requireNoError } from "../../../client/cluster.ts";
import { LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import { fetchRecords } from "../../support/fetch_records.ts";
import { ConsoleNode } from "../../../services/console/http/testing/console_node.ts";
import { buildBatch, type RecordInput } from "../../../protocol/records/builder.ts";
import type { Record } from "../../../protocol/records/read.ts";
import type { Reference } from "../../../services/registry/core/guid.ts";
import { type RegisteredSchema, sharedSerdes } from "../../../services/registry/serdes.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import type { ImportFailure } from "../../../services/console/api/transfers.ts";
import type { SampleSchema } from "./samples.ts";

export class RecordFilesFixture implements AsyncDisposable {
  private count = 0;

  private constructor(
    readonly api: ConsoleNode,
    readonly wire: WireClient,
    readonly directory: string,
  ) {}

  static async start(configs: Configs = {}): Promise<RecordFilesFixture> {
    const api = await ConsoleNode.start({
      "transaction.state.log.num.partitions": "1",
      ...configs,
    });
    return new RecordFilesFixture(
      api,
      await api.node.connect(),
      await Deno.makeTempDir({ prefix: "takhin_" }),
    );
  }

  async createTopic(name: string, partitions = 1, configs: Configs = {}): Promise<void> {
    await createTopic(this.wire, name, { partitions, configs });
  }

  register(
    schema: Pick<SampleSchema, "type" | "text"> & { readonly references?: readonly Reference[] },
    subject = `subject-${this.count++}`,
  ): Promise<RegisteredSchema> {
    return sharedSerdes(this.api.node.broker.serviceHost).resolve({ ...schema, subject });
  }

  async produce(topic: string, records: readonly RecordInput[], partition = 0): Promise<void> {
    const response = await produceBatch(this.wire, topic, buildBatch(records), { partition });
    requireNoError(response.errorCode, response.errorMessage);
  }

  /** Writes a transaction to partition 0, and waits for its marker. */
  async transact(
    topic: string,
    records: readonly RecordInput[],
    outcome: "commit" | "abort" | "open",
  ): Promise<void> {
    using client = this.api.client();
    await transact({ client, wire: this.wire }, `tx-${this.count++}`, topic, records, outcome);
  }

  /** All data records of a partition, including aborted ones. */
  async read(topic: string, partition = 0): Promise<Record[]> {
    using client = this.api.client();
    const end = (await listOffsets(client, topic, [partition], LATEST)).get(partition)!;
    const records: Record[] = [];
    for (let offset = 0; offset < end;) {
      const fetched = await fetchRecords(client, topic, partition, offset);
      records.push(...fetched.records);
      offset = fetched.nextOffset;
    }
    return records;
  }

  post(path: string, body: BodyInit = "{}", type = "application/json"): Promise<Response> {
    const url = `${this.api.node.broker.httpUrl}/api/v1${path}`;
    return fetch(url, { method: "POST", body, headers: { "content-type": type } });
  }

  cli(...args: string[]): Promise<Run> {
    return run(...args, "-b", `127.0.0.1:${this.api.node.port}`);
  }

  /** Runs a command that must succeed, and returns its output. */
  async output(...args: string[]): Promise<string> {
    const { code, out, err } = await this.cli(...args);
    assertEquals(code, 0, err);
    return out;
  }

  async save(text: string): Promise<string> {
    const path = `${this.directory}/input-${this.count++}`;
    await Deno.writeTextFile(path, text);
    return path;
  }

  async import(topic: string, text: string, ...options: string[]): Promise<Run> {
    return await this.cli("import", topic, await this.save(text), ...options);
  }

  async upload(topic: string, text: string, query = "") {
    const response = await this.post(`/topics/${topic}/import?${query}`, text, "text/plain");
    return { status: response.status, body: await response.json() as ImportFailure };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.api[Symbol.asyncDispose]();
    await Deno.remove(this.directory, { recursive: true });
  }
}
