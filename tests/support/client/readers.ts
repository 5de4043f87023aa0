/** Every reader that follows a topic, behind one interface. */
import { GroupReader } from "../../../cli/records/group_reader.ts";
import { TopicReader } from "../../../cli/records/topic_reader.ts";
import { ClusterClient, type ClusterOptions, isRetriableError } from "../../../client/cluster.ts";
import { fetchBatches } from "../../../client/consumer/fetch.ts";
import { decodeRecords, EARLIEST, listOffset } from "../../../client/consumer/reader.ts";
import { encodeCredentials } from "../../../client/mirror/source_credentials.ts";
import { readMirrorTopics, writeMirrorSettings } from "../../../client/mirror/state.ts";
import { SequencedTopic, type TextRecord } from "../../../client/sequenced_topic.ts";
import { PartitionReplay } from "../../../connect/store/partition_replay.ts";
import { sleep, systemClock as clock } from "../../../lib/async/clock.ts";
import { LogRecorder } from "../../../lib/testing/log_recorder.ts";
import { Consumer } from "../../../sdk/client/mod.ts";
import { Forwarder } from "../../../sdk/queue/delayed/forwarder.ts";
import { Queue } from "../../../sdk/queue/mod.ts";
import { Topology } from "../../../sdk/streams/mod.ts";
import { RecordTail } from "../../../services/console/records/record_tail.ts";
import type { ServiceHost } from "../../../services/host.ts";
import { ConsumerInstance } from "../../../services/proxy/v2/consumer_instance.ts";
import { parseSettings } from "../../../services/proxy/v2/consumer_settings.ts";
import { TaskFixture } from "../connect/task_fixture.ts";
import { strings } from "../streams/application_fixture.ts";
import { TestBroker } from "../test_broker.ts";

const POLL_MS = 1_000;
const LIMITS = { max: Infinity, isolation: "uncommitted", onProgress() {} } as const;

/** One run of a reader. Its group has the name of its topic. */
export interface Run {
  readonly topic: string;
  readonly client: ClusterOptions;
  readonly host: ServiceHost;
  readonly directory: string;
  /** Disposing it stops the reader. */
  readonly resources: AsyncDisposableStack;
  readonly receive: (value: unknown) => void;
  /** Takes the warnings, problems and errors that a user would see. */
  readonly report: (event: unknown) => void;
}

const connect = (run: Run) =>
  run.resources.use(new ClusterClient({ ...run.client, retryTimeoutMs: 60_000 }));

function loggerOf({ report }: Run): LogRecorder {
  const warn = (message: string, fields = {}) => report(`${message} ${JSON.stringify(fields)}`);
  return Object.assign(new LogRecorder(), { warn });
}

const connectionOf = (run: Run) => ({
  bootstrapServers: run.client.bootstrapServers,
  logger: loggerOf(run),
});

function repeat({ resources, report }: Run, step: () => Promise<unknown>): void {
  void (async () => {
    while (!resources.disposed) {
      await step().catch(report);
      await sleep(clock, POLL_MS);
    }
  })();
}

async function receiveCopy(run: Run, cluster: ClusterClient, topic: string): Promise<void> {
  const start = await listOffset(cluster, topic, 0, EARLIEST);
  const fetched = await fetchBatches(cluster, topic, new Map([[0, start]]), { maxWaitMs: 0 });
  for (const { value } of (await decodeRecords(fetched.get(0)!, start)).records) run.receive(value);
}

async function startStreams(run: Run, topology: Topology) {
  const options = {
    ...connectionOf(run),
    stateDirectory: run.directory,
    commitInterval: 10,
    timeout: 120_000,
  };
  const application = await topology.start(options);
  application.finished.catch(run.report);
  run.resources.defer(() => application.stop().catch(run.report));
  return application;
}

export const READERS = {
  sink(run) {
    const fixture = run.resources.use(new TaskFixture(run.client, run.topic));
    fixture.logger.warn = (message) =>
      void (/topic was deleted/.test(message) && run.report(message));
    const ignored = { onState() {}, onTopic() {}, onProgress() {} };
    fixture.startSink(
      () =>
        Promise.resolve({
          put: (records) => Promise.resolve(records.forEach(({ value }) => run.receive(value))),
          close: () => Promise.resolve(),
        }),
      {},
      {
        listener: {
          ...ignored,
          onProblems: (all) => all.forEach(({ cause }) => run.report(cause)),
        },
      },
    ).ended.then((failure) => failure && run.report(failure.message));
  },

  library(run) {
    const { topic, report } = run;
    const consumer = new Consumer({
      ...connectionOf(run),
      topics: [topic],
      group: topic,
      onPositionLost: ({ reason }) => report(reason),
    });
    run.resources.defer(() => consumer.close().catch(report));
    consumer.run(({ value }) => run.receive(value)).catch(report);
  },

  proxy(run) {
    const principal = { type: "User", name: "ANONYMOUS" };
    const instance = run.resources.use(
      new ConsumerInstance({
        serviceHost: Object.create(run.host, {
          clientOf: { value: () => connect(run) },
          logger: { value: loggerOf(run) },
        }),
        caller: { principal, role: "admin", host: "127.0.0.1", port: 1, clientId: "http" },
        groupId: run.topic,
        settings: parseSettings({ "auto.offset.reset": "earliest" }).settings,
      }),
    );
    instance.consumer.subscribe([run.topic]);
    const limits = { waitMs: POLL_MS, bytesMax: undefined };
    repeat(run, () => instance.read(({ record }) => run.receive(record.value), limits));
  },

  consumeGroup(run) {
    const reader = new GroupReader(connect(run), run.topic, {
      ...LIMITS,
      groupId: run.topic,
      position: "beginning",
      follows: true,
      format: (_, { value }) => {
        run.receive(value);
        return [];
      },
      write: () => Promise.resolve(),
      warn: run.report,
    });
    const running = reader.run([0]).catch(run.report);
    run.resources.defer(() => {
      reader.stop();
      return running;
    });
  },

  consumeFollow(run) {
    new TopicReader(connect(run), run.topic, {
      ...LIMITS,
      onRecord: (_, { value }) => run.receive(value),
      // The command runs until its process ends.
      onProgress() {
        if (run.resources.disposed) throw new Error("stopped");
      },
      warn: run.report,
    }).follow([0], "beginning").catch(run.report);
  },

  consoleTail(run) {
    const tail = new RecordTail({
      client: connect(run),
      clock,
      topic: run.topic,
      offsets: new Map([[0, 0]]),
      async take({ fetched, offset, skipped }) {
        if (skipped > 0) run.report(`${skipped} deleted`);
        const { records, nextOffset } = await decodeRecords(fetched, offset);
        for (const { value } of records) run.receive(value);
        return nextOffset;
      },
    });
    run.resources.defer(() => tail.close());
    tail.run().catch(run.report);
  },

  async stream(run) {
    const topology = new Topology(run.topic);
    topology.stream(strings(run.topic)).peek(run.receive);
    await startStreams(run, topology);
  },

  async globalTable(run) {
    const topology = new Topology(run.topic);
    const table = topology.globalTable(strings(run.topic), { name: "rows" });
    const query = (await startStreams(run, topology)).query(table);
    repeat(run, async () => {
      for await (const [, value] of query.entries()) run.receive(value);
    });
  },

  async queue(run) {
    const queue = new Queue(run.topic, {
      ...connectionOf(run),
      group: run.topic,
      timeoutMs: 120_000,
    });
    run.resources.defer(() => queue.close());
    await queue.setup();
    queue.work(({ data }) => run.receive(data), { concurrency: 25, onError: run.report });
  },

  async delayed(run) {
    const cluster = connect(run);
    const queue = run.topic.split(".")[0];
    const options = { queue, openCluster: () => connect(run), report: run.report };
    const forwarder = new Forwarder(options, (await cluster.topic(run.topic)).topicId);
    run.resources.defer(() => forwarder.disconnect());
    run.resources.use(forwarder.consumer);
    repeat(run, async () => {
      await forwarder.step();
      for (const { cause } of forwarder.waits()) if (isRetriableError(cause)) run.report(cause);
      // A member whose session has expired is not assigned a deleted topic. Its supervisor looks the topic up.
      if (!forwarder.consumer.assignment.get(run.topic)?.length) {
        cluster.invalidateTopic(run.topic);
        await cluster.topic(run.topic);
      }
      await receiveCopy(run, cluster, queue);
    });
  },

  async mirror(run) {
    const node = run.resources.use(await TestBroker.start({}, { connect: run.client.connect }));
    const cluster = run.resources.use(node.broker.serviceHost.internalClient("test"));
    await writeMirrorSettings(cluster, {
      source: run.client.bootstrapServers,
      sourceClusterId: (await connect(run).metadata([])).clusterId!,
      include: run.topic,
      exclude: null,
      copiesAcls: false,
      throttleBytesPerSecond: null,
    }, encodeCredentials({}));
    repeat(run, async () => {
      for (const { level, message, fields } of node.logger.lines.splice(0)) {
        if (level === "warn" || level === "error") {
          run.report(`${message} ${JSON.stringify(fields)}`);
        }
      }
      if ((await readMirrorTopics(cluster)).get(run.topic)?.skipped) run.report("skipped");
      await receiveCopy(run, cluster, run.topic);
    });
  },

  sequencedTopic(run) {
    const spec = {
      name: run.topic,
      contents: "",
      producerId: 2 ** 40,
      recordBytesMax: 1,
      configs: {},
    };
    const topic = new SequencedTopic(spec, {
      connect: () => connect(run),
      clock,
      scheduler: run.host.scheduler,
      logger: loggerOf(run),
      reader: { apply: ({ value }) => run.receive(value), reset() {} },
      replicationFactor: () => 1,
    });
    run.resources.defer(() => topic.close());
    repeat(run, () => topic.catchUp());
  },

  partitionReplay(run) {
    const cluster = run.resources.use(new ClusterClient(run.client));
    const options = { cluster, logger: loggerOf(run), topic: run.topic, partition: 0 };
    const apply = ({ value }: TextRecord) => run.receive(value);
    const replay = new PartitionReplay(options, () => ({ apply }));
    repeat(run, () => replay.read());
  },
} satisfies Record<string, (run: Run) => unknown>;
