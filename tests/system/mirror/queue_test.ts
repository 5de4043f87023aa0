import { rollBackTopics } from "../../../client/mirror/rollback.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import { DeadLetterHeader } from "../../../protocol/dead_letter_headers.ts";
import { Queue } from "../../../sdk/queue/mod.ts";
import { promote } from "../../support/mirror/cutover.ts";
import { MirrorPair } from "../../support/mirror/mirror_pair.ts";
import { produceRecords } from "../../support/topics.ts";

/** Unless a queue is drained, its start offsets can precede the last acknowledgements, whose jobs `mayRepeat`. */
async function assertWorks(
  queue: Queue<string>,
  expected: string[],
  mayRepeat: string[] = [],
): Promise<void> {
  const received: string[] = [];
  const worker = queue.work(({ data }) => void received.push(data));
  await until(() => expected.every((job) => received.includes(job)));
  await worker.stop();
  assertEquals(received.filter((job) => !mayRepeat.includes(job)).sort(), expected);
}

/** Returns the headers of a dead letter that refers to a job instead of copying it. */
function referenceTo(topicId: string, offset: number): [Uint8Array, Uint8Array][] {
  const { GROUP, TOPIC, PARTITION, OFFSET, TOPIC_ID } = DeadLetterHeader;
  const headers = {
    [GROUP]: "workers",
    [TOPIC]: "jobs",
    [PARTITION]: 0,
    [OFFSET]: offset,
    [TOPIC_ID]: topicId,
  };
  const encoder = new TextEncoder();
  return Object.entries(headers).map((
    [name, value],
  ) => [encoder.encode(name), encoder.encode(String(value))]);
}

function queuesOf({ source, mirror }: MirrorPair, stack: AsyncDisposableStack): Queue<string>[] {
  return [source, mirror].map(({ address }) =>
    stack.adopt(
      new Queue<string>("jobs", { bootstrapServers: address, group: "workers" }),
      (queue) => queue.close(),
    )
  );
}

Deno.test("mirror: a drained queue repeats no job after a promotion or a rollback", async () => {
  await using pair = await MirrorPair.start();
  await using stack = new AsyncDisposableStack();
  const [source, mirror] = queuesOf(pair, stack);
  await source.setup({ partitions: 1 });
  await source.add("a");
  await assertWorks(source, ["a"]);
  await pair.startMirror();
  await pair.caughtUp();
  assertEquals((await promote(pair, null)).blockers, []);
  await mirror.setup({ partitions: 1 });
  await mirror.add("b");
  await assertWorks(mirror, ["b"]);
  const everything = { topics: null, execute: true };
  assertEquals(
    (await rollBackTopics(pair.mirror.client, pair.source.client, everything)).blockers,
    [],
  );
  await source.add("c");
  await assertWorks(source, ["c"]);
});

Deno.test("mirror: a queue resumes after a promotion and a rollback, and replays the source's dead letters", async () => {
  await using pair = await MirrorPair.start();
  await using stack = new AsyncDisposableStack();
  const [source, mirror] = queuesOf(pair, stack);
  const settings = { partitions: 1, deadLetterTopic: "dlq.jobs" };
  await source.setup(settings);
  await source.add("a");
  await assertWorks(source, ["a"]);
  await source.add("last");
  await assertWorks(source, ["last"]);
  await source.add("b");
  const { topicId } = await pair.source.client.topic("jobs");
  // The second is of an earlier topic, and the third is of a job that was never copied.
  const letters = [
    referenceTo(topicId, 0),
    referenceTo("AAAAAAAAAAAAAAAAAAAAQA", 0),
    referenceTo(topicId, 3),
  ];
  const records = letters.map((headers) => ({
    key: null,
    value: null,
    headers,
    timestamp: Date.now(),
  }));
  await produceRecords(pair.source.client, "dlq.jobs", records, 0);
  await pair.startMirror();
  await pair.caughtUp();
  assertEquals((await promote(pair, null)).blockers, []);
  await mirror.setup(settings);
  await mirror.add("c");
  assertEquals((await mirror.replay()).problems.map(({ offset }) => offset), [1, 2]);
  await assertWorks(mirror, ["a", "b", "c"], ["last"]);
  await mirror.add("d");
  const everything = { topics: null, execute: true };
  assertEquals(
    (await rollBackTopics(pair.mirror.client, pair.source.client, everything)).blockers,
    [],
  );
  assertEquals((await source.replay()).replayed, 0);
  await assertWorks(source, ["d"], ["last", "a", "b", "c"]);
});
