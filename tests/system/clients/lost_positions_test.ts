/**
 * Every reader meets every way to lose a position (ADR 74). Each pair has a topic on one cluster. The readers read
 * records 0 to 19, and are disconnected while the logs change and grow past that position again.
 */
import { createTopics } from "../../../client/admin/create_topic.ts";
import { runUncleanElections } from "../../../client/admin/elections.ts";
import { committedOffsets } from "../../../client/admin/group_offsets.ts";
import { deleteRecords, deleteTopics } from "../../../client/admin/topics.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { Producer } from "../../../client/producer/producer.ts";
import type { Connect, Socket } from "../../../lib/net/sockets.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { delayedTopicOf } from "../../../protocol/delayed_jobs.ts";
import { CLOCK_PARTITION } from "../../../sdk/queue/delayed/topic.ts";
import { READERS, type Run } from "../../support/client/readers.ts";
import { SMALL_INTERNAL_TOPICS } from "../../support/connect/task_fixture.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { TestCluster } from "../../support/test_cluster.ts";

type Reader = keyof typeof READERS;

interface Case {
  /** Node 3 misses records 10 to 19, and then node 2 stops. */
  readonly replicas: readonly number[];
  /** The number of new records. */
  readonly added?: number;
  readonly restarts?: true;
  readonly change?: (pair: Pair) => Promise<unknown>;
  readonly report: RegExp | null;
  /** The readers that report the event, and need an operator to read all new records. */
  readonly stops?: readonly Reader[];
  /** The readers that continue without a report. */
  readonly silent?: readonly Reader[];
}

/** All pairs share the event loop with the brokers. */
const POLLING = { intervalMs: 250 };

const ANY_LOSS = /truncat|diverged|out of range|delete|recreated|created again|reloading/;

/** The console's tail shows each record's offset, and has no other way to report a rewind. */
const TRUNCATION: Case = {
  replicas: [2, 3],
  change: ({ admin, topic }) =>
    runUncleanElections(admin, [{ topic, partition: 0, running: [3], down: [2] }]),
  report: /truncated|diverged|reloading/,
  stops: ["stream", "mirror"],
  silent: ["consoleTail"],
};

const CASES: Record<string, Case> = {
  "a clean leader change": { replicas: [2, 1], report: null },
  "a truncation": TRUNCATION,
  "a truncation to the same length": { ...TRUNCATION, added: 10 },
  "a truncation during a restart": {
    ...TRUNCATION,
    restarts: true,
    // These store no position, and the mirror starts with an empty disk.
    silent: ["consoleTail", "consumeFollow", "sequencedTopic", "partitionReplay", "mirror"],
  },
  "retention": {
    replicas: [1],
    async change(pair) {
      await pair.write(range(20, 5));
      await deleteRecords(pair.admin, pair.topic, [{ partition: 0, offset: 25 }]);
    },
    report: /delete|reloading|skipped/,
    stops: ["stream"],
  },
  "a deleted topic": {
    replicas: [1],
    added: 0,
    change: (pair) => pair.delete(),
    report: /deleted|not host|missing/i,
  },
  "a re-created topic": {
    replicas: [1],
    added: 25,
    change: (pair) => pair.delete().then(() => pair.create()),
    report: /recreated|created again|reloading|another topic ID/,
    stops: ["stream", "globalTable", "delayed", "mirror"],
    silent: ["consoleTail"],
  },
};

const range = (from: number, length: number) => Array.from({ length }, (_, i) => `${from + i}`);

const configsOf = (id: number) => ({
  ...SMALL_INTERNAL_TOPICS,
  "process.roles": id === 1 ? "broker,controller" : "broker",
  "controller.quorum.voters": `1@${TestCluster.controllerAddress(1)}`,
  "auto.create.topics.enable": "false",
  "default.replication.factor": "3",
  "broker.session.timeout.ms": "60000",
  "min.insync.replicas": "1",
  "transaction.state.log.min.isr": "1",
  "share.coordinator.state.topic.min.isr": "1",
  "share.coordinator.state.topic.num.partitions": "1",
  "group.initial.rebalance.delay.ms": "0",
});

/** The coordinators stay on the node that never stops. */
const INTERNAL_TOPICS = ["__consumer_offsets", "__transaction_state", "__share_group_state"]
  .map((name) => ({ name, assignments: [{ partitionIndex: 0, brokerIds: [1] }] }));

/** The readers' network. It replaces `Deno.connect`, because the libraries have no option for that. */
class Network implements Disposable {
  private readonly original = Deno.connect;
  private readonly sockets: Socket[] = [];
  private outage: Promise<unknown> = Promise.resolve();

  constructor(private readonly dial: Connect) {
    Object.assign(Deno, { connect: this.connect });
  }

  readonly connect: Connect = async (options) => {
    await this.outage;
    const socket = await this.dial(options);
    this.sockets.push(socket);
    return socket;
  };

  disconnectDuring(run: () => Promise<void>): Promise<void> {
    for (const socket of this.sockets.splice(0)) socket.close();
    return this.outage = run();
  }

  [Symbol.dispose](): void {
    Object.assign(Deno, { connect: this.original });
  }
}

class Pair {
  readonly topic: string;
  readonly added: string[];
  resources = new AsyncDisposableStack();
  private readonly values = new Set<string>();
  readonly reports = new Set<string>();

  constructor(
    readonly reader: Reader,
    readonly test: Case,
    readonly name: string,
    readonly admin: ClusterClient,
    private readonly cluster: TestCluster,
  ) {
    this.topic = reader === "delayed" ? delayedTopicOf(name) : name;
    this.added = range(100, test.added ?? 15);
  }

  async create(name = this.topic, replicas = this.test.replicas): Promise<void> {
    const assignments = range(0, name === this.name ? 1 : CLOCK_PARTITION + 1)
      .map((_, i) => ({
        partitionIndex: i,
        brokerIds: i === 0 ? replicas : [1, 2].slice(0, replicas.length),
      }));
    await createTopics(this.admin, [{
      name,
      assignments,
      configs: [["message.timestamp.type", "LogAppendTime"]],
    }]);
  }

  async delete(): Promise<void> {
    await deleteTopics(this.admin, [this.topic]);
    this.admin.invalidateTopic(this.topic);
  }

  async write(values: readonly string[]): Promise<void> {
    if (values.length === 0) return;
    await using producer = new Producer(this.admin, { topic: this.topic });
    await producer.start();
    for (const value of values.map((each) => new TextEncoder().encode(each))) {
      await producer.send({ key: value, value, timestamp: Date.now() }, 0);
    }
  }

  async start(client: Run["client"], directory: string): Promise<void> {
    const report = (event: unknown) => void this.reports.add(String(event));
    await Promise.resolve(READERS[this.reader]({
      topic: this.topic,
      client,
      host: this.cluster.nodes[0].broker!.serviceHost,
      directory,
      resources: this.resources = new AsyncDisposableStack(),
      receive: (value) =>
        void this.values.add(
          value instanceof Uint8Array ? new TextDecoder().decode(value) : `${value}`,
        ),
      report,
    })).catch(report);
  }

  /** A share group's position is on the broker, which therefore reports its loss. */
  private get events(): string[] {
    const lines = this.reader === "queue"
      ? this.cluster.nodes.flatMap(({ logger }) => logger.lines)
      : [];
    const own = lines.filter(({ level, fields }) =>
      level === "warn" && fields.group === this.topic
    );
    return [...this.reports, ...own.map(({ message }) => message)];
  }

  async expect(values: readonly string[], report: RegExp | null = null): Promise<void> {
    const missing = () => values.filter((value) => !this.values.has(value));
    const isReported = () => report === null || this.events.some((each) => report.test(each));
    await waitUntil(() => missing().length === 0 && isReported(), this.topic, POLLING).catch(
      (cause) => {
        throw new Error(`${this.topic} missed [${missing()}] and reported [${this.events}]`, {
          cause,
        });
      },
    );
  }

  async verify(): Promise<void> {
    const { reader, test: { report, stops, silent } } = this;
    await this.expect(
      stops?.includes(reader) ? [] : this.added,
      silent?.includes(reader) ? null : report,
    );
    if (report === null) assertEquals(this.events.filter((each) => ANY_LOSS.test(each)), []);
  }
}

Deno.test("every reader notices a lost position, and misses no record", async (t) => {
  await using directory = await TemporaryDirectory.create();
  await using cluster = await TestCluster.start(3, configsOf);
  using network = new Network(cluster.clientOptions.connect);
  const client = { ...cluster.clientOptions, connect: network.connect };
  using admins = new DisposableStack();
  const admin = () =>
    admins.use(new ClusterClient({ ...cluster.clientOptions, retryTimeoutMs: 60_000 }));
  const pairs = new Map(
    Object.entries(CASES).flatMap(([title, test], i) =>
      (Object.keys(READERS) as Reader[]).map((reader) =>
        [`${reader}: ${title}`, new Pair(reader, test, `${reader}${i}`, admin(), cluster)] as const
      )
    ),
  );
  const all = async (run: (pair: Pair) => unknown) =>
    void await Promise.all(pairs.values().map(run));
  await using _readers = {
    [Symbol.asyncDispose]: () => all((pair) => pair.resources.disposeAsync()),
  };
  const [, second, third] = cluster.nodes;

  await createTopics(admin(), INTERNAL_TOPICS);
  for (const pair of pairs.values()) {
    if (pair.name !== pair.topic) await pair.create(pair.name, [1]);
    await pair.create();
  }
  await all((pair) => pair.write(range(0, 10)));
  for (const same of Map.groupBy(pairs.values(), ({ reader }) => reader).values()) {
    await Promise.all(same.map((pair) => pair.start(client, directory.path)));
  }
  await all((pair) => pair.expect(range(0, 10)));
  await third.broker!.close();
  await all(async (pair) => {
    await pair.write(range(10, 10));
    await pair.expect(range(0, 20));
    if (pair.reader === "stream") {
      await waitUntil(
        async () =>
          (await committedOffsets(pair.admin, pair.topic)).get(`${pair.topic}-0`)?.offset === 20,
        "the commit",
        POLLING,
      );
    }
    if (pair.test.restarts) await pair.resources.disposeAsync();
  });
  await all((pair) => pair.reports.clear());
  await network.disconnectDuring(async () => {
    await second.broker!.close();
    await cluster.startNode(third, configsOf(3));
    await all(async (pair) => {
      await pair.test.change?.(pair);
      await pair.write(pair.added);
    });
  });
  await all((pair) => pair.test.restarts && pair.start(client, directory.path));
  const results = new Map(pairs.entries().map(([title, pair]) => [title, pair.verify()]));
  await Promise.allSettled(results.values());
  for (const [title, result] of results) await t.step(title, () => result);
});
