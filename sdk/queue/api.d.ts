/** A job queue on a Kafka topic and a share group. It works with Takhin and Apache Kafka 4.3 or later. */
import type { CompressionType, ConnectionOptions, Status } from "../connection.d.ts";

export type {
  CompressionType,
  ConnectionOptions,
  Logger,
  Problem,
  SaslOptions,
  Status,
  TlsOptions,
} from "../connection.d.ts";

// # Queues

export class Queue<T = unknown> {
  /** Connects on first use. */
  constructor(topic: string, options?: QueueOptions<T>);
  readonly topic: string;
  readonly group: string;
  /**
   * Creates the missing topics and configures the group to start at the earliest job. Call it before the group's
   * first worker starts. It is safe to call on every startup.
   */
  setup(options?: SetupOptions): Promise<void>;
  /** Resolves once all in-sync replicas have the job. Concurrent calls are sent in batches. */
  add(data: T, options?: AddOptions): Promise<JobPosition>;
  /** Starts a worker, which keeps the process alive until it is stopped. */
  work(handler: Handler<T>, options?: WorkerOptions<T>): Worker;
  /** Resolves within the queue's `timeoutMs` (default: 5,000), with the counts that are known by then. */
  counts(): Promise<JobCounts>;
  /** Lists the dead letters that have not been replayed, oldest first in each partition of their topic. */
  deadLetters(): AsyncIterable<DeadLetter<T>>;
  /**
   * Adds the group's dead letters to their queues again, as new jobs. It continues where the last replay ended, even
   * if that ran in the CLI or the console. Concurrent or interrupted replays can add a job twice.
   */
  replay(options?: ReplayOptions): Promise<ReplayResult>;
  /** Stops this queue's workers, waits for the pending calls, and disconnects. Calls that outlast `timeoutMs` reject with `TimeoutError`. */
  close(options?: StopOptions): Promise<void>;
}

/** Converts between a job's data and its record's value. */
export interface Codec<T> {
  encode(data: T): Uint8Array;
  /** A job is rejected if this throws. `value` is null for a tombstone. */
  decode(value: Uint8Array | null): T;
}

export interface QueueOptions<T> extends ConnectionOptions {
  /** The share group of the workers (default: the topic's name). Each group receives every job. */
  readonly group?: string | undefined;
  /** How `add` compresses jobs (default: `"none"`). */
  readonly compression?: CompressionType | undefined;
  /** The deadline of each call, counted from the call (default: 10,000 for `add`, and 30,000 for the others, plus throttle time). */
  readonly timeoutMs?: number | undefined;
  /** Default: JSON. A `Date` arrives as its ISO string; values that would be lost, such as a `Map`, are rejected. */
  readonly codec?: Codec<T> | undefined;
  /** Whether the default codec rejects a job with an integer that JavaScript would round (default), or reads it as a string. */
  readonly largeNumbers?: "reject" | "string" | undefined;
}

/** Config values by name. */
export type Configs = Readonly<Record<string, string | number | boolean>>;

/** An omitted option leaves its config unchanged, or sets its default. One that cannot take effect causes a warning. */
export interface SetupOptions {
  /** Applies only if the topic is created (default: the broker's `num.partitions`). */
  readonly partitions?: number | undefined;
  /** Applies to the topics that are created (default: the broker's `default.replication.factor`). */
  readonly replicationFactor?: number | undefined;
  /** Configs of the topic, such as `retention.ms`. They apply only if it is created. */
  readonly topicConfigs?: Configs | undefined;
  /** How often a job is delivered at most: 2 to 10 unless the broker allows more (default: 5). For one attempt, throw `RejectError`. */
  readonly deliveryLimit?: number | undefined;
  /** How long the job of an unresponsive worker stays locked: 15 to 60 seconds (default: 30). */
  readonly lockDurationMs?: number | undefined;
  /** The delay before the first retry. It doubles with each further one (default: 1,000). Setting it requires Takhin. */
  readonly backoffMs?: number | undefined;
  /** The longest delay before a retry (default: 300,000, or 8 times `backoffMs` if that is longer). Requires Takhin. */
  readonly backoffMaxMs?: number | undefined;
  /**
   * The topic that receives rejected jobs, and jobs that reach the delivery limit. Its name must start with
   * `dlq.` unless the broker sets another prefix (default: `dlq.` and the group's name). Another name requires Takhin
   * or Apache Kafka 4.4.
   */
  readonly deadLetterTopic?: string | undefined;
  /** Creates the topic of delayed jobs now, so that `add` needs no Create permission (default: false). */
  readonly delayedJobs?: boolean | undefined;
  /** Other configs of the group, such as `share.isolation.level`. They override the options above. */
  readonly groupConfigs?: Configs | undefined;
}

// # Jobs

export interface AddOptions {
  /** Selects the partition. Jobs with the same key can still run concurrently and out of order. */
  readonly key?: string | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** The job starts no sooner than this long after the broker has stored it (default: 0). A negative delay counts as 0. */
  readonly delayMs?: number | undefined;
  /** Instead of `delayMs`: the earliest start by the broker's clock, as a date or Unix time in milliseconds. */
  readonly runAt?: Date | number | undefined;
}

export interface JobPosition {
  /** `topic:partition:offset`, or a UUID for a delayed job. It is the same in every delivery, so it can serve as an idempotency key. */
  readonly id: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

export interface JobInfo extends JobPosition {
  readonly key: string | null;
  /** The last value of each header, decoded as UTF-8. */
  readonly headers: Readonly<Record<string, string | null>>;
  /** When the job was added, or reached the queue after its delay, as Unix time in milliseconds. */
  readonly timestamp: number;
  /** 1 for the first attempt. */
  readonly deliveryCount: number;
  /** Set in `onError` for a failed attempt: whether the job is known to go to the dead-letter topic. */
  readonly isLastAttempt?: boolean;
}

export interface Job<T> extends JobInfo {
  readonly data: T;
  /** Aborted with a `LockLostError` if the lock is lost, or with a `JobTimeoutError`. Another worker may then run the job. */
  readonly signal: AbortSignal;
}

// # Workers

/** Return to accept the job. Throw `RejectError` to reject it, or anything else to release it for a retry. */
export type Handler<T> = (job: Job<T>) => unknown;

export interface WorkerOptions<T> {
  /** How many jobs run concurrently (default: 1). */
  readonly concurrency?: number | undefined;
  /** An attempt fails if its handler runs longer than this. May be `Infinity` (default: 900,000). */
  readonly jobTimeoutMs?: number | undefined;
  /** Called once the broker has stored that a job was accepted. */
  readonly onCompleted?: ((job: Job<T>) => void) | undefined;
  /**
   * Receives the errors of handlers, `LockLostError`, `AcknowledgementError`, and connection errors, which have
   * no job. The worker keeps running (default: `console.error`).
   */
  readonly onError?: ((error: Error, job?: JobInfo) => void) | undefined;
}

export interface StopOptions {
  /** How long to wait for running jobs. The remaining ones are aborted and released (default: 30,000). */
  readonly timeoutMs?: number | undefined;
}

export interface Worker {
  /**
   * Lists the work that has made no progress for a minute. It sends no request, so it suits a health probe.
   * It reports `HANDLER_STUCK` only if `jobTimeoutMs` is omitted.
   */
  status(): Status;
  /** Stops fetching jobs, waits for the acquired ones to finish, and leaves the group. */
  stop(options?: StopOptions): Promise<void>;
}

// # Counts and dead letters

/** A count is null if it is unknown, for example during an outage or without a permission. */
export interface JobCounts {
  /** Jobs that are neither accepted nor dead-lettered: the group's lag. */
  readonly unfinished: number | null;
  /** Jobs that have not been delivered yet. Like `active` and `retrying`, it is null on Apache Kafka. */
  readonly waiting: number | null;
  /** Jobs that a worker has locked. */
  readonly active: number | null;
  /** Jobs that wait for another attempt. */
  readonly retrying: number | null;
  /** Jobs that wait for their due time, or for a worker to move them to the queue. They are not `unfinished`. */
  readonly delayed: number | null;
  /** Delayed jobs that are due by this host's clock. In a large backlog, it can include jobs that are due later. */
  readonly overdue: number | null;
  /** Dead letters that have not been replayed. */
  readonly deadLetters: number | null;
}

/** A job that was rejected or reached the delivery limit. The position is that of the job. */
export interface DeadLetter<T> extends JobPosition {
  readonly key: string | null;
  readonly headers: Readonly<Record<string, string | null>>;
  /** Undefined if `dataError` is set. */
  readonly data: T | undefined;
  /** Why `value` cannot be decoded. */
  readonly dataError: string | null;
  readonly value: Uint8Array | null;
  /** The handler's last error. If the worker crashed, it has only the broker's message. */
  readonly error: {
    readonly message: string;
    readonly name: string | null;
    readonly stack: string | null;
  };
  readonly deliveryCount: number | null;
  /** Unix time in milliseconds. */
  readonly failedAt: number;
}

export interface ReplayOptions {
  /** Only count the jobs (default: false). */
  readonly dryRun?: boolean | undefined;
  /** The deadline of the whole replay (default: the queue's `timeoutMs`, or 600,000). */
  readonly timeoutMs?: number | undefined;
}

/** Why the record at this position of the dead-letter topic was not replayed. */
export interface ReplayProblem {
  readonly partition: number;
  readonly offset: number;
  readonly message: string;
}

export interface ReplayResult {
  readonly replayed: number;
  /** The dead letters that could not be replayed. `problems` has the first 100. */
  readonly failed: number;
  readonly problems: readonly ReplayProblem[];
  /** Whether the replay stopped at a problem that you can fix, such as a missing permission. The next one resumes there. */
  readonly isBlocked: boolean;
}

// # Errors

/** Throw it from a handler if a retry cannot succeed. The job goes to the dead-letter topic. */
export class RejectError extends Error {}

/** The handler ran longer than `jobTimeoutMs`, so the attempt has failed. */
export class JobTimeoutError extends Error {
  private constructor();
}

/** The job's lock expired or its connection was lost, so the broker may deliver the job again. */
export class LockLostError extends Error {
  private constructor();
}

/** A call missed its deadline. `cause` is the last error that it retried, if any. */
export class TimeoutError extends Error {
  private constructor();
  /** "failed" if the call certainly had no effect, and will have none. */
  readonly outcome: "failed" | "unknown";
}

/** The broker did not confirm a job's result, so it may deliver the job again. */
export class AcknowledgementError extends Error {
  private constructor();
  /** "failed" if the result was certainly not stored. */
  readonly outcome: "failed" | "unknown";
}
