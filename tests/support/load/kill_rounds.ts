/**
 * Kills a node process repeatedly under load. Idempotent producers write to topics with every
 * cleanup policy, offsets are committed, and topics are created and deleted. The kill comes at a
 * random time, including during compaction, retention and recovery. After each restart, all
 * acknowledged data must be intact.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import { ClientConnection, ConnectionError } from "../../../peers/connection.ts";
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { commitOffsets, committedOffsets } from "../../../client/admin/group_offsets.ts";
import { EARLIEST, LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { InitProducerId } from "../../../protocol/messages/22_init_producer_id.ts";
import { NodeProcess } from "../processes/node_process.ts";
import { addTopic } from "../topics.ts";
import { AcknowledgedRecords, type Retention } from "./acknowledged_records.ts";
import { LoadWriter } from "./load_writer.ts";
import { readPartition } from "../records.ts";

/** Rolls segments many times per second, both by time and by index size. */
const ROLLING = {
  "segment.ms": "100",
  "segment.index.bytes": "400",
  "index.interval.bytes": "200",
};
const DELETING = { "file.delete.delay.ms": "100" };

interface LoadedTopic {
  readonly name: string;
  readonly partitions: number;
  readonly writersPerPartition: number;
  readonly retention: Retention;
  readonly configs: Readonly<Record<string, string>>;
}

const TOPICS: readonly LoadedTopic[] = [
  {
    name: "kept",
    partitions: 3,
    writersPerPartition: 3,
    retention: "all",
    configs: ROLLING,
  },
  {
    name: "compacted",
    partitions: 1,
    writersPerPartition: 2,
    retention: "latestPerKey",
    configs: {
      ...ROLLING,
      ...DELETING,
      "cleanup.policy": "compact",
      "min.cleanable.dirty.ratio": "0.01",
    },
  },
  {
    name: "retained",
    partitions: 1,
    writersPerPartition: 1,
    retention: "tail",
    configs: { ...ROLLING, ...DELETING, "retention.bytes": "100000" },
  },
];

const SETTINGS = {
  "log.cleaner.backoff.ms": "20",
  "log.initial.task.delay.ms": "0",
  "log.retention.check.interval.ms": "50",
  "log.flush.offset.checkpoint.interval.ms": "100",
  "log.flush.start.offset.checkpoint.interval.ms": "100",
  "replica.high.watermark.checkpoint.interval.ms": "100",
  "offsets.topic.num.partitions": "1",
};

const GROUP = "reader";
const COMMIT_VERSION = 8;

/** The minimum and maximum number of acknowledged records before a kill. */
const RECORDS_PER_RUN = [500, 8000] as const;
/** The maximum delay between a trigger and the kill, in milliseconds. */
const DELAY_MS_MAX = 30;

const TIMEOUTS_MAX = 20;
const RETRY_BACKOFF_MS = 100;

/** The events that trigger a kill. */
const TRIGGERS = ["records", "records", "log compacted", "old segments deleted", "start"] as const;
type Trigger = typeof TRIGGERS[number];

export interface KillOptions {
  readonly dataDirectory: string;
  readonly kills: number;
  readonly seed: number;
}

/** Counts that show whether the run exercised each activity. */
export interface KillCounts {
  readonly kills: Readonly<Record<Trigger, number>>;
  /** Records that were found at their acknowledged offsets, or were deleted as expected. */
  readonly records: number;
  readonly commits: number;
  readonly compactions: number;
  readonly deletions: number;
}

/** Runs all rounds. Throws an error with the seed if acknowledged data is lost or changed. */
export async function killUnderLoad(options: KillOptions): Promise<KillCounts> {
  const rounds = new KillRounds(options);
  try {
    return await rounds.run();
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    const message = `With seed ${options.seed}, after the kills [${rounds.history}]: ${reason}`;
    throw new Error(message, { cause: error });
  }
}

/** The node fails a retried batch with a timeout while it reads the producer's earlier ones from the disk. */
async function writeWithRetries(
  writer: LoadWriter,
  connection: ClientConnection,
  shouldContinue: () => boolean,
): Promise<void> {
  for (let attempt = 1;; attempt++) {
    try {
      return await writer.write(connection, shouldContinue);
    } catch (error) {
      const isTimeout = error instanceof KafkaError && error.errorName === "REQUEST_TIMED_OUT";
      if (!isTimeout || attempt === TIMEOUTS_MAX) throw error;
      await new Promise((resolve) => setTimeout(resolve, RETRY_BACKOFF_MS));
    }
  }
}

class KillRounds {
  private readonly random: SeededRandom;
  private readonly writers: LoadWriter[] = [];
  private readonly partitions: {
    topic: string;
    partition: number;
    records: AcknowledgedRecords;
  }[] = [];
  private readonly triggers: Trigger[] = [];
  private readonly createdTopics = new Set<string>();
  private committed = 0;
  private compactions = 0;
  private deletions = 0;
  private onAcknowledged: (records: number) => void = () => {};

  constructor(private readonly options: KillOptions) {
    this.random = new SeededRandom(options.seed);
  }

  get history(): string {
    return this.triggers.join(", ");
  }

  private randomInteger(from: number, to: number): number {
    return from + Math.floor(this.random.fraction() * (to - from + 1));
  }

  private start(): Promise<NodeProcess> {
    return NodeProcess.start({ dataDirectory: this.options.dataDirectory, settings: SETTINGS });
  }

  async run(): Promise<KillCounts> {
    {
      await using node = await this.start();
      await node.withClient((client) => this.setUp(client));
      await node.kill();
    }
    while (this.triggers.length < this.options.kills) await this.runUntilKill();
    await this.finish();
    const kills = Object.fromEntries(
      TRIGGERS.map((each) => [each, this.triggers.filter((trigger) => trigger === each).length]),
    ) as Record<Trigger, number>;
    const { committed: commits, compactions, deletions } = this;
    const records = this.partitions.reduce((sum, { records }) => sum + records.count, 0);
    return { kills, records, commits, compactions, deletions };
  }

  private async setUp(client: ClusterClient): Promise<void> {
    for (const topic of TOPICS) {
      const { name, partitions, writersPerPartition, retention, configs } = topic;
      await addTopic(client, name, { partitions, configs });
      for (let partition = 0; partition < partitions; partition++) {
        const records = new AcknowledgedRecords(`${name}-${partition}`, retention);
        this.partitions.push({ topic: name, partition, records });
        for (let id = 0; id < writersPerPartition; id++) {
          const producer = await client.request(InitProducerId, {
            transactionalId: null,
            transactionTimeoutMs: 60_000,
          });
          this.writers.push(
            new LoadWriter({
              id,
              topic: name,
              partition,
              producer,
              random: new SeededRandom(this.randomInteger(1, 1e9)),
              ledger: records,
              onAcknowledged: (count) => this.onAcknowledged(count),
            }),
          );
        }
      }
    }
    await commitOffsets(client, GROUP, [{ topic: "kept", partition: 0, offset: 0 }]);
  }

  /** Starts the node, checks its data, puts it under load, and kills it. */
  private async runUntilKill(): Promise<void> {
    const trigger = TRIGGERS[this.randomInteger(0, TRIGGERS.length - 1)];
    if (trigger === "start") return await this.killDuringRecovery();
    await using node = await this.start();
    await node.withClient(async (client) => {
      await this.check(client);
      await this.changeTopics(client);
    });
    const records = Promise.withResolvers<void>();
    let remaining = this.randomInteger(...RECORDS_PER_RUN);
    this.onAcknowledged = (count) => {
      remaining -= count;
      if (remaining <= 0) records.resolve();
    };
    let isKilled = false;
    const load = this.load(node, () => isKilled);
    load.catch(() => {}); // Awaited below.
    await Promise.race([load, trigger === "records" ? records.promise : node.logged(trigger)]);
    await this.delay();
    isKilled = true;
    this.triggers.push(trigger);
    await node.kill();
    await load;
    this.count(node);
  }

  /** Kills the node while it recovers from the previous kill. */
  private async killDuringRecovery(): Promise<void> {
    const { dataDirectory } = this.options;
    await using node = NodeProcess.launch({ dataDirectory, settings: SETTINGS });
    await node.logged("recovering logs after an unclean shutdown");
    await this.delay();
    this.triggers.push("start");
  }

  private delay(): Promise<void> {
    return new Promise((resolve) => setTimeout(resolve, this.randomInteger(0, DELAY_MS_MAX)));
  }

  private count({ log }: NodeProcess): void {
    const times = (message: string) => log.filter((line) => line.message === message).length;
    this.compactions += times("log compacted");
    this.deletions += times("old segments deleted");
    for (const line of log) assert(line.level !== "error", JSON.stringify(line));
  }

  /** Runs all writers until their connections fail. Only the kill may cause that. */
  private async load(node: NodeProcess, isKilled: () => boolean): Promise<void> {
    const work = [
      (connection: ClientConnection) => this.commit(connection),
      ...this.writers.map((writer) => (connection: ClientConnection) =>
        writeWithRetries(writer, connection, () => true)
      ),
    ];
    await Promise.all(work.map(async (run) => {
      const connection = await ClientConnection.connect({ host: node.host, port: node.port });
      try {
        await run(connection);
      } catch (error) {
        if (!(error instanceof ConnectionError && isKilled())) throw error;
      } finally {
        connection.close();
      }
    }));
  }

  private async commit(connection: ClientConnection): Promise<void> {
    for (;;) {
      const response = await connection.request(OffsetCommit, COMMIT_VERSION, {
        groupId: GROUP,
        topics: [{
          name: "kept",
          partitions: [{ partitionIndex: 0, committedOffset: this.committed + 1 }],
        }],
      });
      requireNoError(response.topics[0].partitions[0].errorCode);
      this.committed++;
    }
  }

  /** Creates a topic and deletes an older one. */
  private async changeTopics(client: ClusterClient): Promise<void> {
    const name = `temp-${this.triggers.length}`;
    await addTopic(client, name);
    this.createdTopics.add(name);
    if (this.createdTopics.size <= 2) return;
    const [oldest] = this.createdTopics;
    const { responses } = await client.request(DeleteTopics, {
      topics: [{ name: oldest }],
      timeoutMs: 30_000,
    });
    requireNoError(responses[0].errorCode, responses[0].errorMessage);
    this.createdTopics.delete(oldest);
  }

  /** Checks that all acknowledged data exists exactly once and in order. */
  private async check(client: ClusterClient): Promise<void> {
    const { topics } = await client.metadata(null);
    const expected = [
      "__consumer_offsets",
      ...TOPICS.map(({ name }) => name),
      ...this.createdTopics,
    ];
    assertEquals(topics.map(({ name }) => name!).sort(), expected.sort());
    const found = (await committedOffsets(client, GROUP)).get("kept-0")?.offset ?? -1;
    assert(found === this.committed || found === this.committed + 1, `committed: ${found}`);
    this.committed = found;
    for (const { topic, partition, records } of this.partitions) {
      const start = await listOffset(client, topic, partition, EARLIEST);
      const read = await readPartition(client, topic, partition, start);
      // Retention may have advanced the start offset during the read.
      const startNow = await listOffset(client, topic, partition, EARLIEST);
      const end = await listOffset(client, topic, partition, LATEST);
      records.check(read.filter(({ offset }) => offset >= startNow), startNow, end);
    }
  }

  /**
   * Retries the batches that were in flight at the last kill, and checks the data after a graceful
   * shutdown.
   */
  private async finish(): Promise<void> {
    this.onAcknowledged = () => {};
    {
      await using node = await this.start();
      await node.withClient((client) => this.check(client));
      for (const writer of this.writers) {
        const connection = await ClientConnection.connect({ host: node.host, port: node.port });
        await writeWithRetries(writer, connection, () => false);
        connection.close();
      }
      assertEquals(await node.stop(), 0);
    }
    await using node = await this.start();
    await node.withClient((client) => this.check(client));
    assertEquals(await node.stop(), 0);
    this.count(node);
  }
}
