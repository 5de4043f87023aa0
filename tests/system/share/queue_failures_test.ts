/** What `takhin/queue` does with failed jobs. `queue_model_test.ts` covers crashes. */
import {
  configValues,
  groupResource,
  readConfigs,
  topicResource,
} from "../../../client/admin/configs.ts";
import { createTopicIfMissing } from "../../../client/admin/create_topic.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";
import { Queue, type QueueOptions, RejectError } from "../../../sdk/queue/mod.ts";
import type { AclDraft } from "../../../security/testing/acls.ts";
import { SecuredBroker } from "../../support/secured_broker.ts";
import { TestBroker } from "../../support/test_broker.ts";

const CONFIGS = {
  "offsets.topic.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
  "group.share.assignment.interval.ms": "0",
  "group.share.min.record.lock.duration.ms": "1000",
};

const addressOf = (node: TestBroker) => ({ bootstrapServers: `127.0.0.1:${node.port}` });

function queueOn(node: TestBroker, options: QueueOptions<string> = {}, topic = "jobs") {
  const queue = new Queue<string>(topic, { ...addressOf(node), ...options });
  return Object.assign(queue, { [Symbol.asyncDispose]: () => queue.close({ timeoutMs: 0 }) });
}

const firstLetter = (queue: Queue<string>) =>
  waitFor(async () => (await Array.fromAsync(queue.deadLetters())).at(0), "a dead letter", {
    intervalMs: 50,
  });

const block = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

function reject(): never {
  throw new RejectError("invalid address");
}

Deno.test("queue: without setup(), a large job is dead-lettered with its payload and error", async () => {
  await using node = await TestBroker.start(CONFIGS);
  using cluster = new ClusterClient(addressOf(node));
  await createTopicIfMissing(cluster, "jobs", { configs: { "max.message.bytes": "8000000" } });
  await using queue = queueOn(node);
  await queue.add("x".repeat(2_000_000));
  let isLast: boolean | undefined;
  queue.work(reject, { onError: (_, job) => isLast ??= job?.isLastAttempt });
  await waitUntil(() => isLast === true);
  const { data, error } = await firstLetter(queue);
  assertEquals([data?.length, error.message], [2_000_000, "invalid address"]);
  const group = configValues(await readConfigs(cluster, groupResource("jobs")));
  const topic = configValues(await readConfigs(cluster, topicResource("dlq.jobs")));
  assertEquals([group["takhin.share.retry.backoff.ms"], topic["retention.ms"]], ["1000", "-1"]);
});

Deno.test("queue: a handler that never settles times out and frees its slot", async () => {
  await using node = await TestBroker.start(CONFIGS);
  await using queue = queueOn(node);
  await queue.setup({ deliveryLimit: 2, backoffMs: 0 });
  await queue.add("hangs");
  const signals: AbortSignal[] = [];
  queue.work(({ signal }) => new Promise(() => signals.push(signal)), {
    jobTimeoutMs: 20,
    onError() {},
  });
  assertEquals((await firstLetter(queue)).error.name, "JobTimeoutError");
  assertEquals(signals.map(({ reason }) => reason.name), ["JobTimeoutError", "JobTimeoutError"]);
});

Deno.test("queue: handlers that together block for longer than the lock run once each", async () => {
  await using node = await TestBroker.start(CONFIGS);
  await using queue = queueOn(node);
  await queue.setup({ lockDurationMs: 1000 });
  await Promise.all([..."abcdefgh"].map((data) => queue.add(data)));
  let [runs, completed] = [0, 0];
  queue.work(() => (runs++, block(150)), {
    concurrency: 8,
    onCompleted: () => completed++,
    onError() {},
  });
  await waitUntil(() => completed === 8 || runs > 8);
  assertEquals(runs, 8);
});

Deno.test("queue: a job that succeeds after its lock has expired is accepted without running again", async () => {
  await using node = await TestBroker.start(CONFIGS);
  await using queue = queueOn(node);
  await queue.setup({ lockDurationMs: 1000, backoffMs: 0 });
  await queue.add("slow");
  let [runs, completed] = [0, 0];
  queue.work(() => (runs++, block(1050)), { onCompleted: () => completed++, onError() {} });
  await waitUntil(() => completed === 1 || runs > 1);
  assertEquals(runs, 1);
});

Deno.test("queue: setup() keeps the settings of another queue in the same group", async () => {
  await using node = await TestBroker.start(CONFIGS);
  using cluster = new ClusterClient(addressOf(node));
  // The last call is a restart, at which both topics exist.
  for (const [topic, deliveryLimit] of [["a", 3], ["b", 7], ["b", 7]] as const) {
    await using queue = queueOn(node, { group: "shared" }, topic);
    await queue.setup({ deliveryLimit, deadLetterTopic: `dlq.${topic}` });
    const configs = configValues(await readConfigs(cluster, groupResource("shared")));
    assertEquals([
      configs["share.delivery.count.limit"],
      configs["errors.deadletterqueue.topic.name"],
    ], ["3", "dlq.a"]);
    await queue.add("job");
    await new Promise((onCompleted) => queue.work(() => {}, { onCompleted }));
  }
});

Deno.test("queue: a failed job stays in the queue until ACLs allow its dead letter", async () => {
  await using secured = await SecuredBroker.start(CONFIGS);
  const allow = (type: AclDraft["type"], name: string, ...operations: AclDraft["operation"][]) =>
    secured.allow(...operations.map((operation) => ({ type, name, operation })));
  await allow("GROUP", "jobs", "ALTER_CONFIGS", "READ");
  await allow("TOPIC", "jobs", "CREATE", "WRITE", "READ");
  const sasl = { mechanism: "PLAIN", username: "alice", password: "alice-secret" } as const;
  await using queue = queueOn(secured.node, { sasl });
  await queue.setup();
  await queue.add("job");
  const messages: string[] = [];
  const worker = queue.work(reject, { onError: ({ message }) => messages.push(message) });
  await waitUntil(() => messages.some((each) => each.includes("stay in the queue")));
  await worker.stop();
  await allow("TOPIC", "dlq.jobs", "CREATE", "WRITE", "READ");
  await allow("GROUP", "jobs.takhin-replay", "READ");
  await queue.setup();
  queue.work(reject, { onError() {} });
  const { data, deliveryCount } = await firstLetter(queue);
  assertEquals([data, deliveryCount], ["job", 1]);
});
