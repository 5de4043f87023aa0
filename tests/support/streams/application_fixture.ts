/** One application on a shared broker, for the cases that run `Topology.start`. */
import { createTopicIfMissing, type TopicSettings } from "../../../client/admin/create_topic.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";
import { DeleteRecords } from "../../../protocol/messages/21_delete_records.ts";
import { clientFactory } from "../../../sdk/runtime/clients.ts";
import {
  type Application,
  codec,
  type ConnectionOptions,
  type StartOptions,
  topic,
  Topology,
} from "../../../sdk/streams/mod.ts";
import { committedRecords } from "../client/topic_contents.ts";
import { KafkaProxy } from "../kafka_proxy.ts";
import type { ReadRecord } from "../records.ts";
import { TemporaryDirectory } from "../temporary_directory.ts";
import { type Configs, TestBroker } from "../test_broker.ts";

/** Many cases share the event loop with the broker, so they poll sparingly. */
const POLLING = { intervalMs: 20 };

export const APPLICATION_CONFIGS: Configs = {
  "group.initial.rebalance.delay.ms": "0",
  "group.min.session.timeout.ms": "500",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "100",
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
  "log.cleaner.backoff.ms": "100",
  // The cases use timestamps close to 0.
  "log.retention.ms": "-1",
};

export type Cases = Readonly<Record<string, (fixture: ApplicationFixture) => Promise<void>>>;

/** The timestamp defaults to 0, and the partition to that of the key. */
export type TextRecord = readonly [
  key: string | null,
  value: string | null,
  options?: { readonly timestamp?: number; readonly partition?: number },
];

export const bytesOf = (text: string | null) =>
  text === null ? null : new TextEncoder().encode(text);

export const strings = (name: string) => topic(name, codec.string, codec.string);
export const numbers = (name: string) => topic(name, codec.string, codec.number);

/** Runs the cases concurrently, because they mostly wait, against one broker behind a proxy. */
export async function runCases(t: Deno.TestContext, cases: Cases): Promise<void> {
  await using node = await TestBroker.start(APPLICATION_CONFIGS);
  await using proxy = new KafkaProxy(node.port);
  const connection = { bootstrapServers: `127.0.0.1:${proxy.port}` };
  const results = Object.values(cases).map(async (run) => {
    await using fixture = new ApplicationFixture(connection, proxy);
    await run(fixture).catch((cause) => {
      throw new Error(`The case failed. Its warnings:\n${fixture.warnings.join("\n")}`, { cause });
    });
  });
  for (const result of results) result.catch(() => {});
  for (const [i, title] of Object.keys(cases).entries()) await t.step(title, () => results[i]);
}

export class ApplicationFixture implements AsyncDisposable {
  /** The application ID, and by default the client ID of its instances. */
  readonly id = `app${crypto.randomUUID().slice(0, 8)}`;
  readonly input = `${this.id}.in`;
  readonly output = `${this.id}.out`;
  readonly cluster: ClusterClient;
  readonly warnings: string[] = [];
  readonly logger = { info() {}, warn: (text: string) => void this.warnings.push(text) };
  private readonly resources = new AsyncDisposableStack();

  constructor(readonly connection: ConnectionOptions, private readonly proxyIfAny?: KafkaProxy) {
    this.cluster = this.resources.use(clientFactory(connection, "fixture")());
  }

  get proxy(): KafkaProxy {
    if (this.proxyIfAny === undefined) throw new Error("this broker has no proxy");
    return this.proxyIfAny;
  }

  async create(name = this.input, settings: TopicSettings = {}): Promise<void> {
    await createTopicIfMissing(this.cluster, name, { partitions: 1, ...settings });
  }

  /** Deletes the records of partition 0 before an offset, as retention does. */
  async deleteRecords(name: string, offset: number): Promise<void> {
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset }] }];
    const response = await this.cluster.request(DeleteRecords, { topics, timeoutMs: 20_000 });
    assertEquals(response.topics[0].partitions[0].lowWatermark, offset);
  }

  async directory(): Promise<string> {
    return this.resources.use(await TemporaryDirectory.create()).path;
  }

  /** Declares a topology that counts each key of `input` in the store "counts", and writes the updates to `output`. */
  counter() {
    const topology = new Topology(this.id);
    const counts = topology.stream(strings(this.input))
      .aggregate("counts", codec.number, () => 0, (count) => count + 1);
    counts.toStream().to(numbers(this.output));
    return { topology, counts, changelog: `${this.id}-counts-changelog` };
  }

  /** The session outlasts any test, so that a case cannot pass by waiting for it to expire. */
  async start(topology: Topology, options: StartOptions = {}): Promise<Application> {
    const defaults = { logger: this.logger, sessionTimeout: "10m", commitInterval: 10 } as const;
    return this.resources.use(
      await topology.start({ ...this.connection, ...defaults, ...options }),
    );
  }

  /** Resolves with the error that ends the start or the run. */
  async failure(topology: Topology, options: StartOptions = {}): Promise<Error> {
    try {
      await (await this.start(topology, options)).finished;
    } catch (error) {
      return error as Error;
    }
    throw new Error("the application stopped without an error");
  }

  /** Writes one batch to each partition. */
  async send(records: readonly TextRecord[], topic = this.input): Promise<void> {
    await using producer = new Producer(this.cluster, { topic });
    await producer.start();
    for (const [key, value, { timestamp = 0, partition } = {}] of records) {
      await producer.send({ key: bytesOf(key), value: bytesOf(value), timestamp }, partition);
    }
  }

  /** Writes a record for each character. */
  sendKeys(keys: string): Promise<void> {
    return this.send([...keys].map((key) => [key, "x"]));
  }

  /** Waits for at least `count` committed records. */
  records(topic: string, count = 0): Promise<ReadRecord[]> {
    const read = async () => {
      const records = await committedRecords(this.cluster, topic, { waitsForMarkers: count === 0 });
      return records.length >= count ? records : null;
    };
    return waitFor(read, `${count} records in ${topic}`, POLLING);
  }

  /** Waits for the output, written as "a=1 b=1 a=2", and compares the order only within each key. */
  async expectOutput(expected: string, topic = this.output): Promise<void> {
    const keyOf = (pair: string) => pair.split("=")[0];
    const byKey = (pairs: string[]) => pairs.sort((a, b) => keyOf(a).localeCompare(keyOf(b)));
    const pairs = expected.split(" ");
    const records = await this.records(topic, pairs.length);
    assertEquals(byKey(records.map(({ key, value }) => `${key}=${value}`)), byKey(pairs));
  }

  async expectWarning(text: string): Promise<void> {
    await waitUntil(() => this.warnings.some((each) => each.includes(text)), text, POLLING);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }
}
