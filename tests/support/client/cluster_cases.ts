/** What applications need from the libraries on three brokers: even use of workers, harmless quotas, and failover. */
import { isRetriableError } from "../../../client/cluster.ts";
import { ShareConsumer } from "../../../client/share/share_consumer.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import { codeOf, ErrorCode } from "../../../protocol/errors.ts";
import { Admin, Consumer, Producer } from "../../../sdk/client/mod.ts";
import type { ConnectionOptions } from "../../../sdk/connection.d.ts";
import type { Job, QueueOptions, SetupOptions, Worker } from "../../../sdk/queue/api.d.ts";
import { AcknowledgementError, LockLostError, Queue, RejectError } from "../../../sdk/queue/mod.ts";
import { clientFactory } from "../../../sdk/runtime/clients.ts";
import { codec, topic, Topology } from "../../../sdk/streams/mod.ts";
import { sleep } from "../sleep.ts";
import type { Quotas } from "./secured_site.ts";

export interface Site {
  /** The name of the case's topic, group and client ID. */
  readonly name: string;
  connection(quotas?: Quotas): Promise<ConnectionOptions>;
  /** Whether a leader that the case may use has changed since its start. A busy machine can cause that. */
  hasFailedOver(): Promise<boolean>;
  killLeader(topic: string, partition: number): Promise<void>;
}

const PARTITIONS = 3;

/** The partitioner assigns these keys to partitions 0, 1 and 2. */
const KEYS = ["1", "a", "2"];

const range = (length: number): number[] => Array.from({ length }, (_, i) => i);

/** The deadline of calls in the cases that do not test the default one. */
const CALL_TIMEOUT_MS = 120_000;

/** Whether the manual lists a failover as a cause of the error. */
function isFailoverError(error: Error): boolean {
  const cause = error instanceof LockLostError || error instanceof AcknowledgementError
    ? error.cause
    : null;
  if (codeOf(cause ?? error) === ErrorCode.THROTTLING_QUOTA_EXCEEDED) return false;
  return cause !== null || isRetriableError(error);
}

/** A queue whose workers record their runs and errors. */
class Jobs implements AsyncDisposable {
  readonly runs: Job<string>[] = [];
  readonly errors: Error[] = [];
  readonly queue: Queue<string>;
  /** The IDs of the jobs whose completion is confirmed, or reported as uncertain. */
  readonly finished = new Set<string>();
  private readonly end = Promise.withResolvers<void>();
  readonly untilEnd = this.end.promise;

  constructor(private readonly site: Site, options: QueueOptions<string>) {
    this.queue = new Queue<string>(site.name, options);
  }

  /** With quotas, the queue has the default deadlines, because only those exclude throttle time. */
  static async create(site: Site, quotas?: Quotas, setup: SetupOptions = {}): Promise<Jobs> {
    const timeoutMs = quotas === undefined ? CALL_TIMEOUT_MS : undefined;
    const jobs = new Jobs(site, { ...await site.connection(quotas), timeoutMs });
    await jobs.queue.setup({ partitions: PARTITIONS, ...setup });
    return jobs;
  }

  /** By default, a job runs until the end of the case. */
  work(concurrency = 1, handle: () => unknown = () => this.untilEnd): Worker {
    return this.queue.work((job) => {
      this.runs.push(job);
      return handle();
    }, {
      concurrency,
      onCompleted: ({ id }) => void this.finished.add(id),
      onError: (error, job) => {
        this.errors.push(error);
        const isUncertain = error instanceof AcknowledgementError && error.outcome === "unknown";
        if (isUncertain) this.finished.add(job!.id);
      },
    });
  }

  /** Adds one job to each of these partitions, concurrently. */
  async addTo(partitions: readonly number[]): Promise<void> {
    const added = await Promise.all(partitions.map((at) => this.queue.add("", { key: KEYS[at] })));
    assertEquals(added.map(({ partition }) => partition), partitions);
  }

  endLongJobs(): void {
    this.end.resolve();
  }

  /** Requires that each job runs once, without errors. After a failover, each must run at least once. */
  async assertEachRunsOnce(count: number): Promise<void> {
    const { queue, runs, finished } = this;
    await until(() => runs.length >= count, `${count} jobs of ${queue.topic} to start`);
    this.endLongJobs();
    await until(() => finished.size >= count, `${count} jobs of ${queue.topic} to complete`);
    const errors = [...this.errors];
    const deliveryCounts = runs.map(({ deliveryCount }) => deliveryCount);
    if (await this.site.hasFailedOver()) return await this.assertNoneIsLost(count);
    assertEquals(errors.map(String), []);
    assertEquals(deliveryCounts, range(count).fill(1));
  }

  private async assertNoneIsLost(count: number): Promise<void> {
    const { queue, runs, errors } = this;
    await until(async () => (await queue.counts()).unfinished === 0, `${queue.topic} to drain`);
    assertEquals(new Set(runs.map(({ id }) => id)).size, count);
    assertEquals(await Array.fromAsync(queue.deadLetters()), []);
    assertEquals(errors.filter((error) => !isFailoverError(error)).map(String), []);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.endLongJobs();
    return this.queue.close();
  }
}

async function consume(options: ConnectionOptions, name: string, count: number): Promise<void> {
  await using consumer = new Consumer({ ...options, topics: [name], group: name });
  let received = 0;
  for await (const _ of consumer) if (++received === count) break;
}

export type Case = (site: Site) => Promise<void>;

export const WORKER_CASES: Record<string, Case> = {
  async "a worker with fewer slots than leaders leaves long jobs to later workers"(site) {
    await using jobs = await Jobs.create(site);
    await jobs.addTo([0, 0, 1, 1, 2, 2]);
    jobs.work();
    await until(() => jobs.runs.length === 1);
    for (const _ of range(5)) jobs.work();
    await jobs.assertEachRunsOnce(6);
  },

  async "an idle worker that receives jobs from all leaders keeps only one"(site) {
    await using jobs = await Jobs.create(site);
    jobs.work(1, () => jobs.finished.size >= PARTITIONS ? jobs.untilEnd : undefined);
    await jobs.addTo([0, 1, 2]);
    await until(() => jobs.finished.size === PARTITIONS);
    const { length: runsBefore } = jobs.runs;
    await jobs.addTo([0, 1, 2]);
    await until(() => jobs.runs.length > runsBefore);
    for (const _ of range(2)) jobs.work();
    await jobs.assertEachRunsOnce(2 * PARTITIONS);
  },

  async "a record that finds no slot is given back without using an attempt"(site) {
    await using jobs = await Jobs.create(site, undefined, { partitions: 1 });
    await jobs.addTo([0]);
    let slots = 1;
    await using consumer = new ShareConsumer({
      openCluster: clientFactory(await site.connection(), site.name),
      groupId: site.name,
      topics: [site.name],
      renewsLocks: true,
      onAcquired: (records) => slots -= records.length,
    });
    const stop = new AbortController();
    const received = consumer.receive({
      recordsMax: () => slots,
      waitMs: Infinity,
      signal: stop.signal,
    });
    await until(() => slots === 0);
    jobs.work();
    await jobs.assertEachRunsOnce(1);
    stop.abort();
    assertEquals(await received, []);
  },

  async "all workers run the long jobs of one partition"(site) {
    await using jobs = await Jobs.create(site);
    await jobs.addTo([1]);
    jobs.work();
    await until(() => jobs.runs.length === 1);
    await jobs.addTo([1, 1, 1]);
    for (const _ of range(3)) jobs.work();
    await jobs.assertEachRunsOnce(4);
  },

  async "a rolling deploy of workers repeats no job and uses no attempt"(site) {
    await using jobs = await Jobs.create(site);
    const start = () => jobs.work(2, () => sleep(20));
    const oldWorkers = range(3).map(start);
    const batch = range(12).map((i) => i % PARTITIONS);
    for (const old of oldWorkers) {
      const { length: runsBefore } = jobs.runs;
      await jobs.addTo(batch);
      await until(() => jobs.runs.length > runsBefore);
      start();
      await old.stop();
    }
    await jobs.assertEachRunsOnce(oldWorkers.length * batch.length);
  },
};

/** The sizes assume `quota.window.num=2`. */
export const QUOTA_CASES: Record<string, Case> = {
  async "add() outlasts a throttle time that exceeds its default deadline"(site) {
    await using jobs = await Jobs.create(site, { producer_byte_rate: 10_000 }, { partitions: 1 });
    await jobs.queue.add("x".repeat(130_000));
    await jobs.queue.add("");
    jobs.work(2);
    await jobs.assertEachRunsOnce(2);
  },

  async "a timeout that the caller has set names the quota"(site) {
    const options = await site.connection({ producer_byte_rate: 1_000 });
    const { name } = site;
    const value = "x".repeat(500_000);
    await using _ = await Jobs.create(site, undefined, { partitions: 1 });
    await using jobs = new Jobs(site, { ...options, timeoutMs: 8_000 });
    await using producer = new Producer({ ...options, timeout: "8s" });
    const transactional = new Producer({ ...options, timeout: "8s", transactionalId: name });
    const writes = [
      () => jobs.queue.add(value),
      () => producer.send(name, { value }),
      () => transactional.transaction((t) => t.send(name, [{ value }, { value }, { value }])),
    ];
    // A slow machine can cause a timeout before the first throttle time.
    await Promise.all(
      writes.map((write) =>
        until(() =>
          write().then(() => false, ({ message }) => /timed out.*producer_byte_rate/.test(message))
        )
      ),
    ).finally(() => transactional.close({ signal: AbortSignal.abort() }));
  },

  async "a consumer quota repeats no finished job"(site) {
    const setup = { partitions: 1, lockDurationMs: 15_000 };
    await using jobs = await Jobs.create(site, { consumer_byte_rate: 5_000 }, setup);
    for (const _ of range(3)) jobs.work(20, () => sleep(200));
    // The small jobs exceed the quota together. The last job's throttle time alone exceeds the lock duration.
    for (const bytes of [8_000, 8_000, 8_000, 100_000]) await jobs.queue.add("x".repeat(bytes));
    await jobs.assertEachRunsOnce(4);
  },

  async "delayed jobs and dead letters pass byte quotas"(site) {
    const quotas = { producer_byte_rate: 20_000, consumer_byte_rate: 50_000 };
    await using jobs = await Jobs.create(site, quotas, { partitions: 1 });
    jobs.work(1, () => Promise.reject(new RejectError("invalid")));
    for (const _ of range(2)) await jobs.queue.add("x".repeat(30_000), { delayMs: 100 });
    const letterIds = async () =>
      (await Array.fromAsync(jobs.queue.deadLetters())).map(({ id }) => id);
    await until(async () => ((await jobs.queue.counts()).deadLetters ?? 0) >= 2);
    const ids = await letterIds();
    const errors = [...jobs.errors];
    if (await site.hasFailedOver()) {
      await until(async () => new Set(await letterIds()).size === 2, "a dead letter for each job");
      const others = errors.filter((error) => !isFailoverError(error));
      assertEquals(new Set(others.map(({ message }) => message)), new Set(["invalid"]));
    } else {
      assertEquals(ids.length, 2);
      assertEquals(errors.map(({ message }) => message), ["invalid", "invalid"]);
    }
  },

  async "transactions, streams and consumers pass byte quotas"(site) {
    const { name } = site;
    const quotas = { producer_byte_rate: 20_000, consumer_byte_rate: 40_000 };
    const options = await site.connection(quotas);
    const input = topic(`${name}-in`, codec.string, codec.string);
    const output = topic(`${name}-out`, codec.string, codec.string);
    await using admin = new Admin(options);
    for (const each of [input, output]) await admin.createTopic(each.name, { partitions: 1 });
    await using producer = new Producer({ ...options, transactionalId: name });
    for (const _ of range(3)) {
      await producer.transaction((t) => t.send(input.name, { value: "x".repeat(25_000) }));
    }
    const topology = new Topology(`${name}-copy`);
    topology.stream(input).to(output);
    const application = await topology.start(options);
    await consume(options, output.name, 3).finally(() => application.stop());
  },

  async "a request quota fails no call of the client"(site) {
    const { name } = site;
    const options = await site.connection({ request_percentage: 0.1 });
    await using admin = new Admin(options);
    await admin.createTopic(name, { partitions: 1 });
    await using producer = new Producer(options);
    await using transactional = new Producer({ ...options, transactionalId: name });
    await Promise.all([
      producer.send(name, { value: "" }),
      transactional.transaction((t) => t.send(name, { value: "" })),
      consume(options, name, 2),
    ]);
  },

  async "a request quota fails no call of a queue"(site) {
    await using jobs = await Jobs.create(site, { request_percentage: 0.1 }, { partitions: 1 });
    jobs.work(2, () => {});
    await Promise.all(range(4).map(() => jobs.queue.add("")));
    await jobs.assertEachRunsOnce(4);
  },
};

/** The killed broker does not return, so no case can follow these. */
export const FAILOVER_CASES: Record<string, Case> = {
  async "a killed broker loses no job that is running, waiting or being added"(site) {
    await using jobs = await Jobs.create(site);
    const batch = range(12).map((i) => i % PARTITIONS);
    await jobs.addTo(batch);
    for (const _ of range(2)) jobs.work(3);
    await until(() => jobs.runs.length >= 6);
    await Promise.all([jobs.addTo(batch), site.killLeader(site.name, jobs.runs[0].partition)]);
    await jobs.addTo(batch);
    assert(await site.hasFailedOver());
    jobs.endLongJobs();
    await jobs.assertEachRunsOnce(3 * batch.length);
  },
};
