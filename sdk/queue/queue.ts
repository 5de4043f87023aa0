/** A topic and a share group, used as a job queue. `api.d.ts` documents the members. */
import { setImmediate } from "node:timers";
import type { ClusterClient } from "../../client/cluster.ts";
import { Producer, type RecordMetadata } from "../../client/producer/producer.ts";
import { SerialQueue } from "../../lib/async/serial_queue.ts";
import type { RecordInput } from "../../protocol/records/builder.ts";
import { clientFactory, CONNECTION_OPTIONS } from "../runtime/clients.ts";
import { keepingAlive } from "../runtime/clock.ts";
import { requireKnownOptions } from "../runtime/options.ts";
import type * as api from "./api.d.ts";
import { positionOf, recordOf } from "./jobs.ts";
import { jsonCodec } from "./json_codec.ts";
import { explainMissingTopic, isMissingTopic, setUpQueue } from "./setup.ts";
import { QueueWorker } from "./worker.ts";

/** A worker receives the whole batch for each job that it acquires, so batches are small. */
const BATCH_RECORDS_MAX = 100;

export class Queue<T = unknown> implements api.Queue<T> {
  readonly group: string;
  readonly #codec: api.Codec<T>;
  readonly #openCluster: () => ClusterClient;
  readonly #cluster: ClusterClient;
  readonly #workers = new Set<api.Worker>();
  readonly #calls = new Set<Promise<unknown>>();
  #producer: Promise<Producer> | null = null;
  /** Only the first waiting job polls the producer's buffer. Waking all of them for each batch takes quadratic time. */
  readonly #admissions = new SerialQueue();
  #isClosing = false;
  /** Set once the workers have stopped. Until then, their handlers may still add jobs. */
  #isClosed = false;

  constructor(readonly topic: string, options: api.QueueOptions<T> = {}) {
    if (typeof topic !== "string" || topic === "") {
      throw new TypeError("The first argument of new Queue() must be the name of a topic");
    }
    requireKnownOptions("new Queue()", options, [
      ...CONNECTION_OPTIONS,
      "group",
      "codec",
      "largeNumbers",
    ]);
    if (options.codec !== undefined && options.largeNumbers !== undefined) {
      throw new TypeError("largeNumbers applies only to the default codec: remove it or codec");
    }
    this.group = options.group ?? topic;
    this.#codec = options.codec ?? jsonCodec(options.largeNumbers);
    this.#openCluster = clientFactory(options, "takhin-queue");
    this.#cluster = this.#openCluster();
  }

  setup(options: api.SetupOptions = {}): Promise<void> {
    return this.#track(async () => {
      await setUpQueue(this.#cluster, this, options);
      this.#resetProducer();
    });
  }

  add(data: T, options: api.AddOptions = {}): Promise<api.JobPosition> {
    return this.#track(() => this.#send(recordOf(this.#codec.encode(data), options)));
  }

  work(handler: api.Handler<T>, options: api.WorkerOptions<T> = {}): api.Worker {
    if (this.#isClosing) throw new Error(`Queue ${this.topic} is closed`);
    if (typeof handler !== "function") {
      throw new TypeError("The first argument of work() must be a function");
    }
    requireKnownOptions("work()", options, ["concurrency", "onCompleted", "onError"]);
    const worker: api.Worker = new QueueWorker({
      ...options,
      openCluster: this.#openCluster,
      topic: this.topic,
      group: this.group,
      codec: this.#codec,
      handler,
      onStopped: () => this.#workers.delete(worker),
    });
    this.#workers.add(worker);
    return worker;
  }

  async close(options: api.StopOptions = {}): Promise<void> {
    requireKnownOptions("close()", options, ["timeoutMs"]);
    this.#isClosing = true;
    await Promise.all(Array.from(this.#workers, (worker) => worker.stop(options)));
    this.#isClosed = true;
    // Each call reports its own failure to its caller.
    await Promise.allSettled(this.#calls);
    this.#cluster.close();
  }

  async #track<R>(run: () => Promise<R>): Promise<R> {
    if (this.#isClosed) throw new Error(`Queue ${this.topic} is closed`);
    const call = keepingAlive(run());
    this.#calls.add(call);
    try {
      return await call;
    } finally {
      this.#calls.delete(call);
    }
  }

  async #send(record: RecordInput): Promise<api.JobPosition> {
    const started = this.#producer ??= this.#startProducer().catch((error) => {
      this.#producer = null;
      throw error;
    });
    try {
      const { partition, offset } = await this.#produce(await started, record);
      return positionOf(this.topic, partition, offset);
    } catch (error) {
      if (this.#producer === started && isMissingTopic(error)) this.#resetProducer();
      throw explainMissingTopic(error, this.topic);
    }
  }

  /** The topic may have been created again, with other partitions. The old producer still sends its jobs. */
  #resetProducer(): void {
    this.#producer = null;
    this.#cluster.invalidateTopic(this.topic);
  }

  async #produce(producer: Producer, record: RecordInput): Promise<RecordMetadata> {
    const sent = Promise.withResolvers<RecordMetadata | Error>();
    await this.#admissions.run(async () => {
      await producer.waitForCapacity();
      producer.enqueue(record, undefined, sent.resolve);
    });
    const result = await sent.promise;
    if (result instanceof Error) throw result;
    return result;
  }

  /** The topic is not created automatically, because its group would then start at the end and skip this job. */
  async #startProducer(): Promise<Producer> {
    const producer = new Producer(this.#cluster, {
      topic: this.topic,
      allowAutoTopicCreation: false,
      linger: () => new Promise((resolve) => setImmediate(resolve)),
      batchRecordsMax: BATCH_RECORDS_MAX,
      random: Math.random,
    });
    await this.#cluster.withRetries(() => this.#cluster.topic(this.topic));
    await producer.start();
    return producer;
  }
}
