/** Reads the partitions of one fetch. If they have too little, waits and reads them again. */
import { deliverPendingNotifications } from "../../cluster/replicas/partition_watchers.ts";
import { andThen, type MaybePromise } from "../../lib/async/maybe_promise.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import { inSteps } from "../dispatch/incremental.ts";
import { type IdlePartitions, sortByRank } from "./cursors.ts";
import { decryptReads } from "./decrypt_reads.ts";
import { type ClassifiedPartitions, classifyPartitions } from "./fetch_authorization.ts";
import type { FetchPartition } from "./fetch_partition.ts";
import { countReads } from "./fetch_traffic.ts";
import { waitForLoads } from "./load_wait.ts";
import {
  type FetchParams,
  type FetchReads,
  type PartitionRead,
  readPartitions,
  type ReportError,
} from "./read_partitions.ts";
import { SessionPartitions } from "./session_partitions.ts";
import type { FetchWait } from "./waiting_fetch.ts";

/**
 * How long the reads of a follower's fetch may take, in milliseconds. Writes to other partitions and the liveness
 * checks on the same connection wait for the response.
 */
const REPLICA_READ_MS_MAX = 200;

type Reads = MaybePromise<readonly PartitionRead[]>;

export class FetchReader {
  private readonly failedCount: number;

  /** Partitions of a session that become active during a wait, but are unreadable, are added to `partitions.failed`. */
  constructor(
    private readonly partitions: ClassifiedPartitions,
    private readonly idle: IdlePartitions | null,
    private readonly params: FetchParams,
    private readonly context: RequestContext,
  ) {
    this.failedCount = partitions.failed.length;
  }

  /** Returns the reads to respond with. A fetch that does not wait creates no promise. */
  read(): Reads {
    const reading = this.readInSteps(this.partitions.readable, true);
    if (!(reading instanceof Promise)) return this.afterFirstRead(reading, null);
    const wait = this.params.maxWaitMs > 0 ? this.startWait(this.params) : null;
    return reading.then((first) => this.afterFirstRead(first, wait), (error) => {
      wait?.complete();
      throw error;
    });
  }

  private startWait(params: FetchParams): FetchWait {
    const { services, client } = this.context;
    return services.waitingFetches.start(params, this.idle, client);
  }

  /** `wait` is set if it started during the read. */
  private afterFirstRead(first: FetchReads, wait: FetchWait | null): Reads {
    const { params, context: { services: { counts, config } } } = this;
    countReads(first.reads, counts.topics);
    // As in Kafka, the wait for the object store replaces the client's. Records of other partitions do not wait.
    const isEnough = first.isRemotePending
      ? first.bytes > 0
      : params.maxWaitMs <= 0 || first.bytes >= params.minBytes;
    if (first.urgent || isEnough) {
      wait?.complete();
      return this.finish(first);
    }
    if (first.isRemotePending) {
      wait?.complete();
      const maxWaitMs = config.number("remote.fetch.max.wait.ms");
      wait = this.startWait({ ...params, maxWaitMs, minBytes: 1 });
    }
    wait ??= this.startWait(params);
    wait.watch(first);
    return wait.completed.then(() => andThen(this.readAgain(), (reads) => this.finish(reads)));
  }

  private finish(reads: FetchReads): Reads {
    const { idle, params, context } = this;
    // A follower gets uncached records with a later response, so its other partitions are not delayed.
    if (reads.budget.loads.length === 0 || params.replicaId >= 0) return this.forSending(reads);
    return waitForLoads(reads, () => this.readAgain(), idle, params, context)
      .then((loaded) => this.forSending(loaded));
  }

  private forSending({ reads }: FetchReads): Reads {
    const { params: { loads, replicaId }, context: { services: { logs } } } = this;
    loads.release(reads);
    return replicaId >= 0 ? reads : decryptReads(reads, logs.logEnvironment.cipher);
  }

  /** Reads the partitions after a wait, including those that are no longer idle. */
  private readAgain(): MaybePromise<FetchReads> {
    const { idle, partitions: { readable }, context: { throttle } } = this;
    const partitions = idle === null ? readable : this.activePartitions(idle);
    const readAll = () => this.readInSteps(partitions, false);
    return throttle === null ? readAll() : throttle.measure(readAll);
  }

  private activePartitions({ cursors, activated }: IdlePartitions): FetchPartition[] {
    const { partitions: { readable, failed }, params, context } = this;
    const isReplica = params.replicaId >= 0;
    deliverPendingNotifications();
    if (!isReplica && context.services.replicas.mayBeIsolated) cursors.activateAll();
    const active = readable.filter((each) => !each.isIdle && !activated.has(each));
    let added: Iterable<FetchPartition> = activated;
    if (cursors instanceof SessionPartitions) {
      const classified = runToCompletion(classifyPartitions(activated, context, isReplica));
      failed.length = this.failedCount;
      for (const result of classified.failed) failed.push(result);
      added = classified.readable;
    }
    for (const partition of added) active.push(partition);
    return sortByRank(active);
  }

  private readInSteps(
    partitions: readonly FetchPartition[],
    isFirstRead: boolean,
  ): MaybePromise<FetchReads> {
    const { idle, params, context } = this;
    const { replicas, logger, counts, clock } = context.services;
    const report: ReportError = (error, topic) => {
      counts.topics.of(topic).recordFetchFailure();
      logger.error("fetch failed", { error: String(error) });
    };
    let deadlineMs: number | undefined;
    const isOverdue = () => {
      if (params.replicaId < 0) return false;
      const nowMs = clock.monotonic();
      return nowMs > (deadlineMs ??= nowMs + REPLICA_READ_MS_MAX);
    };
    const steps = readPartitions(replicas, partitions, params, report, {
      isFirstRead,
      idle,
      isOverdue,
    });
    return inSteps(context, steps);
  }
}
