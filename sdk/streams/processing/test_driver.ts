/** The public face of the test driver: it checks arguments, and converts records to and from bytes. */
import { SerialQueue } from "../../../lib/async/serial_queue.ts";
import { requireKnownOptions } from "../../runtime/options.ts";
import type {
  Duration,
  Header,
  Metrics,
  Queries,
  StreamRecord,
  TestDriver,
  TestOptions,
  Topic,
} from "../api.d.ts";
import { toMilliseconds } from "../../runtime/duration.ts";
import { TopologyError } from "../model/errors.ts";
import type { TopologyPlan } from "../model/plan.ts";
import type { OutputRecord } from "../model/task.ts";
import { parseProcessingOptions, PROCESSING_OPTIONS } from "./options.ts";
import { createQueries } from "./queries.ts";
import {
  copyOf,
  decodeHeaders,
  decodeNullable,
  encodeHeaders,
  encodeNullable,
  invalidTimestamp,
  isTimestamp,
  show,
} from "./records.ts";
import { DriverCluster } from "./test_cluster.ts";

export function createTestDriver(plan: TopologyPlan, options: TestOptions = {}): TestDriver {
  const driver = new Driver(plan, options);
  // The functions are bound, so that users can destructure them.
  return {
    send: driver.send.bind(driver),
    read: driver.read.bind(driver),
    readRecords: driver.readRecords.bind(driver),
    advanceStreamTime: driver.advanceStreamTime.bind(driver),
    advanceWallClock: driver.advanceWallClock.bind(driver),
    metrics: driver.metrics.bind(driver),
    query: driver.query,
  };
}

class Driver implements TestDriver {
  readonly query: Queries["query"];
  private readonly cluster: DriverCluster;
  private readonly calls = new SerialQueue();
  private pendingCalls = 0;
  private readonly inputTopics: readonly string[];
  /** The unread records of each output topic. */
  private readonly unread: Map<string, OutputRecord[]>;

  constructor(plan: TopologyPlan, options: TestOptions) {
    requireKnownOptions("test", options, [...PROCESSING_OPTIONS, "wallClock"]);
    const settings = parseProcessingOptions(options, plan);
    const { wallClock = 0 } = options;
    if (!isTimestamp(wallClock)) {
      throw new TypeError(`Invalid wallClock ${show(wallClock)}: use Unix time in milliseconds`);
    }
    const sources = [
      ...plan.subtopologies.flatMap(({ sources }) => sources),
      ...plan.globalTables.map(({ source }) => source),
    ];
    const isPublic = (name: string) =>
      !sources.some(({ topic, kind }) => topic === name && kind === "repartition");
    const outputTopics = plan.subtopologies.flatMap(({ sinks }) => sinks.map(({ topic }) => topic));
    if (settings.deadLetters !== undefined) outputTopics.push(settings.deadLetters);
    this.inputTopics = sources.map(({ topic }) => topic).filter(isPublic);
    this.unread = new Map(outputTopics.filter(isPublic).map((topic) => [topic, []]));
    this.cluster = new DriverCluster(plan, settings, wallClock);
    this.query = createQueries(plan, {
      codecs: (use) => use,
      partitionCount: () => 1,
      localPartitions: () => [0],
      state: () => this.cluster.state,
      owner: () => ({ partition: 0, isLocal: true, address: null }),
    }).query;
  }

  async send<K, V>(
    topic: Topic<K, V>,
    key: K | null,
    value: V | null,
    options: { readonly timestamp?: number; readonly headers?: readonly Header[] } = {},
  ): Promise<void> {
    requireTopic(topic, "read", this.inputTopics);
    if (arguments.length < 3) {
      throw new TypeError("send needs a topic, a key and a value: pass null for an absent one");
    }
    requireKnownOptions("send", options, ["timestamp", "headers"]);
    const { timestamp, headers = [] } = options;
    if (timestamp !== undefined && !isTimestamp(timestamp)) throw invalidTimestamp(timestamp);
    // The caller may change its objects before an earlier call has finished.
    const record = {
      topic: topic.name,
      key: copyOf(encodeNullable(topic.key, key)),
      value: copyOf(encodeNullable(topic.value, value)),
      headers: encodeHeaders(headers),
    };
    const { cluster } = this;
    await this.run(() => cluster.send({ ...record, timestamp: timestamp ?? cluster.wallClock }));
  }

  read<K, V>(topic: Topic<K, V>): [K | null, V | null][] {
    return this.readRecords(topic).map(({ key, value }) => [key, value]);
  }

  readRecords<K, V>(topic: Topic<K, V>): StreamRecord<K | null, V | null>[] {
    requireTopic(topic, "write", [...this.unread.keys()]);
    this.requireIdle(`Topic "${topic.name}" was read`);
    const records = this.unread.get(topic.name)!.map(({ key, value, timestamp, headers }) => ({
      key: decodeNullable(topic.key, key),
      value: decodeNullable(topic.value, value),
      timestamp,
      headers: decodeHeaders(headers),
    }));
    this.unread.set(topic.name, []);
    return records;
  }

  async advanceStreamTime(duration: Duration): Promise<void> {
    const ms = toMilliseconds("duration", duration);
    await this.run(() => this.cluster.advanceStreamTime(ms));
  }

  async advanceWallClock(duration: Duration): Promise<void> {
    const ms = toMilliseconds("duration", duration);
    await this.run(() => this.cluster.advanceWallClock(ms));
  }

  metrics(): Metrics {
    this.requireIdle("metrics was called");
    return this.cluster.metrics;
  }

  /** Calls run in order even if the caller does not await them. Each is one transaction. */
  private run(work: () => Promise<void>): Promise<void> {
    this.pendingCalls++;
    return this.calls.run(async () => {
      try {
        const output = await this.cluster.transact(work);
        for (const record of output) this.unread.get(record.topic)?.push(record);
      } finally {
        this.pendingCalls--;
      }
    });
  }

  /** After a forgotten `await`, a test that expects no output would pass whatever the topology does. */
  private requireIdle(subject: string): void {
    if (this.pendingCalls === 0) return;
    throw new Error(
      `${subject} while the test driver is still processing: await send, advanceStreamTime ` +
        "and advanceWallClock first",
    );
  }
}

function requireTopic<K, V>(
  topic: Topic<K, V>,
  verb: "read" | "write",
  names: readonly string[],
): void {
  if (typeof topic?.name !== "string" || !topic.key || !topic.value) {
    throw new TypeError(`Invalid topic ${show(topic)}: pass the result of topic(name, key, value)`);
  }
  if (names.includes(topic.name)) return;
  const list = [...new Set(names)].map((name) => `"${name}"`).join(", ") || "no topic";
  throw new TopologyError(
    `The topology does not ${verb} topic "${topic.name}": it ${verb}s ${list}`,
  );
}
