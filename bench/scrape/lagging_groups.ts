/** Topics with unread records, and groups that keep committing offsets in them. */
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { listOffsets } from "../../client/consumer/reader.ts";
import { chunks } from "../../lib/collections/chunks.ts";
import { waitFor } from "../../lib/testing/wait.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { OffsetCommit } from "../../protocol/messages/08_offset_commit.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { addTopics } from "../../tests/support/topics.ts";
import { WAIT } from "../tiered/setup.ts";
import { OFFSET } from "../tiered/topics.ts";

export const TOPIC_PREFIX = "topic-";
export const PARTITIONS_PER_TOPIC = 20;
export const TOPICS_PER_GROUP = 2;
const GROUPS_PER_TOPIC = 4;
const TIERED_FRACTION = 0.04;

/** The default of `auto.commit.interval.ms`. */
export const COMMIT_INTERVAL_MS = 5_000;

const BATCHES = 16;
const RECORDS_PER_BATCH = 16;
const RECORD_BYTES = 100;
const RECORDS = BATCHES * RECORDS_PER_BATCH;

const TOPICS_PER_REQUEST = 50;
/** The last version of OffsetCommit that identifies topics by name. */
const COMMIT_VERSION = 9;

const TIERED_CONFIGS = {
  "remote.storage.enable": "true",
  "takhin.remote.lag.ms": "1000",
  "local.retention.ms": "1",
};

const range = (length: number) => Array.from({ length }, (_, i) => i);
const PARTITIONS = range(PARTITIONS_PER_TOPIC);

export class LaggingGroups {
  readonly topics: readonly string[];
  readonly tieredTopics: ReadonlySet<string>;
  /** The topics of each group. */
  readonly subscriptions: readonly (readonly string[])[];
  private commits = 0;

  constructor(groups: number) {
    const sets = Math.ceil(groups / GROUPS_PER_TOPIC);
    this.topics = range(sets * TOPICS_PER_GROUP).map((i) => TOPIC_PREFIX + i);
    const tiered = Math.ceil(sets * TIERED_FRACTION) * TOPICS_PER_GROUP;
    this.tieredTopics = new Set(this.topics.slice(0, tiered));
    const topicSets = [...chunks(this.topics, TOPICS_PER_GROUP)];
    this.subscriptions = range(groups).map((i) => topicSets[i % sets]);
  }

  /** The number of groups whose unread records are on a broker's disk. */
  get localGroups(): number {
    return this.subscriptions.filter(([topic]) => !this.tieredTopics.has(topic)).length;
  }

  async create(client: ClusterClient): Promise<void> {
    for (const names of chunks(this.topics, TOPICS_PER_REQUEST)) {
      const topics = names.map((name) => ({
        name,
        partitions: PARTITIONS_PER_TOPIC,
        replicationFactor: 1,
        configs: this.tieredTopics.has(name) ? TIERED_CONFIGS : undefined,
      }));
      await addTopics(client, topics);
      for (const name of names) await client.withRetries(() => fill(client, name));
    }
    for (const topic of this.tieredTopics) {
      const isEvicted = async () => {
        const starts = await listOffsets(client, topic, PARTITIONS, OFFSET.localStart);
        return starts.values().every((offset) => offset >= RECORDS) || null;
      };
      await waitFor(isEvicted, `${topic} to be uploaded and evicted`, WAIT);
    }
    for (const _ of this.subscriptions) await this.commitNext(client);
  }

  async commitUntil(client: ClusterClient, signal: AbortSignal): Promise<void> {
    const gapMs = COMMIT_INTERVAL_MS / this.subscriptions.length;
    for (let dueMs = performance.now(); !signal.aborted; dueMs += gapMs) {
      if (dueMs > performance.now()) await sleep(dueMs - performance.now());
      await this.commitNext(client);
    }
  }

  /** Resolves when every group has changed its offsets. */
  async waitForCommits(): Promise<void> {
    const target = this.commits + this.subscriptions.length;
    await waitFor(() => this.commits >= target || null, "every group to commit", WAIT);
  }

  /** Moves each offset of the next group into another batch. Offsets wrap, so that lag remains. */
  private async commitNext(client: ClusterClient): Promise<void> {
    const group = this.commits % this.subscriptions.length;
    const pass = Math.floor(this.commits / this.subscriptions.length);
    const partitions = PARTITIONS.map((partitionIndex) => ({
      partitionIndex,
      committedOffset: (group + partitionIndex + pass) * (RECORDS_PER_BATCH + 1) % RECORDS,
    }));
    const groupId = `group-${group}`;
    const topics = this.subscriptions[group].map((name) => ({ name, partitions }));
    const body = { groupId, generationIdOrMemberEpoch: -1, topics };
    await client.withRetries(async () => {
      const response = await client.sendToCoordinator(groupId, OffsetCommit, body, COMMIT_VERSION);
      for (const each of response.topics.flatMap((topic) => topic.partitions)) {
        requireNoError(each.errorCode);
      }
    });
    this.commits++;
  }
}

async function fill(client: ClusterClient, name: string): Promise<void> {
  const { topicId } = await client.topic(name);
  const record = { timestamp: Date.now(), value: new Uint8Array(RECORD_BYTES) };
  const records = buildBatch(range(RECORDS_PER_BATCH).map(() => record));
  for (const led of (await client.leaders(name, PARTITIONS)).values()) {
    const topicData = [{ name, topicId, partitionData: led.map((index) => ({ index, records })) }];
    const body = { acks: 1, timeoutMs: WAIT.timeoutMs, topicData };
    await Promise.all(
      range(BATCHES).map(async () => {
        const { responses } = await client.sendToLeader(name, led[0], Produce, body);
        for (const { errorCode } of responses[0].partitionResponses) requireNoError(errorCode);
      }),
    );
  }
}
