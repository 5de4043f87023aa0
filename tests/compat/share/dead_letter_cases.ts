/** Dead-letter cases that run on either broker. Each uses a queue whose topic and group have the case's name. */
import { groupResource, topicResource, writeConfigs } from "../../../client/admin/configs.ts";
import { createTopicIfMissing } from "../../../client/admin/create_topic.ts";
import { alterShareOffsets } from "../../../client/admin/share_groups.ts";
import { ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { ShareConsumer } from "../../../client/share/share_consumer.ts";
import { DEAD_LETTER_COPY } from "../../../config/dead_letter_configs.ts";
import { DeliveryState } from "../../../coordinator/share/persister.ts";
import { until } from "../../../lib/testing/wait.ts";
import { DeadLetterHeader } from "../../../protocol/dead_letter_headers.ts";
import { WriteShareGroupState } from "../../../protocol/messages/85_write_share_group_state.ts";
import { readPage, unreplayedRanges } from "../../../client/replay/unreplayed.ts";
import { textOf } from "../../../sdk/queue/jobs.ts";
import { Queue, RejectError } from "../../../sdk/queue/mod.ts";
import { DELIVERY_LIMIT } from "../../../sdk/queue/policy.ts";
import { requireSame } from "../report.ts";

const ATTEMPTS = 2;

/** No stored state of these cases has a higher epoch. */
const HIGH_STATE_EPOCH = 100;

class Fixture {
  readonly queue: Queue<string>;
  readonly cluster: ClusterClient;

  constructor(private readonly bootstrapServers: string, readonly name: string) {
    this.queue = new Queue(name, { bootstrapServers });
    this.cluster = new ClusterClient({ bootstrapServers });
  }

  /** Acknowledges deliveries without a worker: it rejects the keys that start with "bad", and releases the others. */
  async fail(deliveries: number): Promise<void> {
    const { bootstrapServers, name } = this;
    const openCluster = () => new ClusterClient({ bootstrapServers });
    await using consumer = new ShareConsumer({ openCluster, groupId: name, topics: [name] });
    await until(async () => {
      for (const each of await consumer.receive({ recordsMax: 1, waitMs: 1000 })) {
        await consumer.acknowledge(
          each,
          textOf(each.record.key)?.startsWith("bad") ? "reject" : "release",
        );
        deliveries--;
      }
      return deliveries === 0;
    });
  }

  async untilFinished(): Promise<void> {
    await until(async () => (await this.queue.counts()).unfinished === 0);
  }

  /** Returns one line for each letter, once no job is unfinished. */
  async letters(): Promise<string> {
    await this.untilFinished();
    const { cluster, name } = this;
    const lines: string[] = [];
    for (const range of await unreplayedRanges(cluster, name)) {
      if (range.from === range.until) continue;
      const { letters } = await readPage(cluster, { topic: name, group: name }, range, range.from);
      for (const { key, value, headers } of letters) {
        const common = headers.map((pair) => pair.map(textOf)).filter(([name]) =>
          name !== DeadLetterHeader.TOPIC_ID
        );
        lines.push(JSON.stringify([range.partition, textOf(key), textOf(value), common]));
      }
    }
    return lines.sort().join("\n");
  }

  /** Compares the data and the `trace` header of the letters, once no job is unfinished. */
  async requireLetters(...expected: string[]): Promise<void> {
    await this.untilFinished();
    const letters = await Array.fromAsync(
      this.queue.deadLetters(),
      ({ data, headers }) => data + (headers.trace ?? ""),
    );
    requireSame(letters.sort().join(), expected.join(), "the dead letters");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.queue.close();
    this.cluster.close();
  }
}

/** Returns the letters that the broker writes from three partitions to two. */
export async function brokerLetters(bootstrap: string, isCopying: boolean): Promise<string> {
  await using test = new Fixture(bootstrap, `copy-${isCopying}`);
  const { cluster, queue, name } = test;
  await createTopicIfMissing(cluster, `dlq.${name}`, { partitions: 2 });
  await queue.setup({ partitions: 3, groupConfigs: { [DEAD_LETTER_COPY]: isCopying } });
  await writeConfigs(cluster, groupResource(name), [[DELIVERY_LIMIT, String(ATTEMPTS)]]);
  const suffixes = [..."abcdef"];
  for (const key of suffixes.flatMap((each) => [`bad-${each}`, `slow-${each}`])) {
    await queue.add(key, { key });
  }
  await test.fail(suffixes.length * (1 + ATTEMPTS));
  const letters = await test.letters();
  requireSame(`${letters.split("\n").length}`, `${2 * suffixes.length}`, "the number of letters");
  requireSame(
    `${(await queue.replay()).replayed}`,
    `${2 * suffixes.length}`,
    "the number of replayed letters",
  );
  return letters;
}

/** A job that is rejected, fails or loses its workers gets one complete letter, and is replayed once. */
export async function checkFailedJobs(bootstrap: string): Promise<void> {
  await using test = new Fixture(bootstrap, "failed");
  const { queue } = test;
  await queue.setup({ deliveryLimit: ATTEMPTS, deadLetterTopic: "dlq.chosen" });
  const options = { headers: { trace: "+" } };
  await queue.add("crashes", options);
  await test.fail(ATTEMPTS);
  for (const data of ["rejected", "throws"]) await queue.add(data, options);
  const runs: string[] = [];
  let isFixed = false;
  queue.work(({ data }) => {
    runs.push(data);
    if (!isFixed) throw data === "rejected" ? new RejectError(data) : new Error(data);
  }, { onError() {} });
  await test.requireLetters("crashes+", "rejected+", "throws+");
  requireSame(runs.splice(0).sort().join(), "rejected,throws,throws", "the attempts");
  isFixed = true;
  for (let i = 0; i < 2; i++) await queue.replay();
  await test.requireLetters();
  requireSame(runs.sort().join(), "crashes,rejected,throws", "the replayed jobs");
}

/** A job survives a time in which its dead-letter topic rejects writes. */
export async function checkFailedWrite(bootstrap: string): Promise<void> {
  await using test = new Fixture(bootstrap, "blocked");
  const { cluster, queue, name } = test;
  await queue.setup();
  const limitTo = (bytes: string | null) =>
    writeConfigs(cluster, topicResource(`dlq.${name}`), [["max.message.bytes", bytes]]);
  await limitTo("100");
  await queue.add("job");
  let errors = 0;
  queue.work(() => Promise.reject(new RejectError("invalid")), { onError: () => errors++ });
  // The second error is the failed write.
  await until(async () => errors > 1 || (await queue.counts()).unfinished === 0);
  await limitTo(null);
  await test.requireLetters("job");
}

/** Stores the state that a single broker leaves if it stops before it has written two letters. */
export async function leaveArchiving(bootstrap: string, name: string): Promise<void> {
  await using test = new Fixture(bootstrap, name);
  const { cluster, queue } = test;
  await queue.setup({ partitions: 1 });
  for (const data of "abcd") await queue.add(data);
  const offsets = [{ topic: name, partition: 0, offset: 0 }];
  await until(async () => (await alterShareOffsets(cluster, name, offsets)).length === 0);
  const stateBatches = [{
    firstOffset: 1,
    lastOffset: 2,
    deliveryState: DeliveryState.ARCHIVING,
    deliveryCount: 1,
  }];
  const partitions = [{
    partition: 0,
    stateEpoch: HIGH_STATE_EPOCH,
    deliveryCompleteCount: 0,
    stateBatches,
  }];
  const topics = [{ topicId: (await cluster.topic(name)).topicId, partitions }];
  const { results } = await cluster.request(WriteShareGroupState, { groupId: name, topics });
  requireNoError(results[0].partitions[0].errorCode);
}

export async function checkArchivingResumes(bootstrap: string, name: string): Promise<void> {
  await using test = new Fixture(bootstrap, name);
  const runs: string[] = [];
  test.queue.work(({ data }) => runs.push(data));
  await test.requireLetters("b", "c");
  requireSame(runs.join(), "a,d", "the delivered jobs");
}
