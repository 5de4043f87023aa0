/**
 * Runs the Raft core on the metadata log: feeds it events and applies its effects in order.
 *
 * Writing `quorum-state`, truncating the log and installing a snapshot fsync off the event loop.
 * Until such a write completes, later effects and all events wait, so no message reveals state that
 * is not yet on disk. A member that cannot vote writes `quorum-state` in the background instead.
 */
import type { Clock, Timer } from "../lib/async/clock.ts";
import { type FileSystem, isOutOfResources } from "../lib/fs/files.ts";
import type { LogOutput } from "../lib/logging/log_output.ts";
import { SerialQueue } from "../lib/async/serial_queue.ts";
import type { Random } from "../lib/random.ts";
import { PeerUnreachableError } from "../peers/peer_unreachable_error.ts";
import { KafkaError } from "../protocol/errors.ts";
import type { ElectionState, QuorumEffect, QuorumEvent } from "./consensus/effects.ts";
import type {
  KnownLeader,
  LogEnd,
  PeerRequest,
  PeerResponse,
  ReplicaKey,
} from "./consensus/messages.ts";
import { Quorum } from "./consensus/quorum.ts";
import type { Endpoint, MemberAddresses } from "./transport/member_addresses.ts";
import type { PeerReply } from "./transport/peer_messages.ts";
import { PendingRequests, type QuorumPeers, sendToPeer } from "./transport/peers.ts";
import type { RestoreCheck } from "./transport/restore_check.ts";
import { MetadataQuorumLog } from "./log/quorum_log.ts";
import { DamagedLogError } from "./log/raft_log.ts";
import type { ReplicatedLog } from "./log/replicated_log.ts";
import { copySnapshot, SnapshotTransferError } from "./transport/snapshot_exchange.ts";

/**
 * Kafka's defaults, in milliseconds. They apply only to a single voter, which never waits for them.
 */
const TIMEOUTS = { electionTimeoutMs: 1000, fetchTimeoutMs: 2000 };

/** The maximum fetch response size on a voter without configured peers, in bytes. */
const FETCH_BYTES_MAX = 1024 * 1024;

/** The backoff before refetching after invalid records, in milliseconds. */
const INVALID_RECORDS_BACKOFF_MS = 500;

/** Requests are rejected while this many events are waiting for the disk. */
const POSTPONED_MAX = 1000;

export interface DriverOptions {
  readonly self: ReplicaKey;
  readonly log: ReplicatedLog;
  /** Absent if this node is the only voter. */
  readonly peers?: QuorumPeers;
  readonly addresses: MemberAddresses;
  /** The voters to use if the log contains no voter set. */
  readonly staticVoterIds: readonly number[];
  /** This node's advertised controller endpoints. */
  readonly localEndpoints: readonly Endpoint[];
  readonly restoreCheck: RestoreCheck;
  /** The election state from the previous run, or null for a new log. */
  readonly stored: ElectionState | null;
  /** Saves the election state after any earlier one, and resolves once it is fsynced. */
  readonly persist: (state: ElectionState) => Promise<void>;
  readonly files: FileSystem;
  /** The metadata log directory. */
  readonly directory: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: LogOutput;
  /** Called first on a leader change. Returns whether to deliver the change to listeners now. */
  readonly onLeader: (leader: KnownLeader) => boolean;
  /** Called after each step. */
  readonly onStep: () => void;
  /** Called if this member fails and leaves the quorum. */
  readonly onFailure: (error: unknown) => void;
}

export class QuorumDriver {
  readonly quorum: Quorum;
  private readonly quorumLog: MetadataQuorumLog;
  private readonly requests = new PendingRequests();
  private readonly installs = new SerialQueue();
  private syncing: Promise<void> | null = null;
  /** The log is fsynced up to this offset. */
  private syncedOffset: number;
  /** Whether the core is waiting for a `flushed` event, even if there is nothing to fsync. */
  private isFlushAwaited = false;
  /** The disk write that all events wait for, or null. It never rejects. */
  private writing: Promise<void> | null = null;
  /** The background write of the election state, or null. It never rejects. */
  private persisting: Promise<void> | null = null;
  /** The election state that `persisting` writes next. */
  private unpersisted: ElectionState | null = null;
  private readonly canVote: boolean;
  /** The work that waits for `writing`, in order. */
  private readonly postponed: (() => void)[] = [];
  private ticking: { readonly atMs: number; readonly timer: Timer } | null = null;
  private state: "running" | "stopped" | "failed" = "running";

  /**
   * If there are peers, the caller must have fsynced the log, because this member reports its end
   * offset.
   */
  constructor(private readonly options: DriverOptions) {
    const { self, log, peers, addresses, random, stored, clock } = options;
    const { electionTimeoutMs, fetchTimeoutMs } = peers ?? TIMEOUTS;
    const voters = options.staticVoterIds.map((id) => ({ id, directoryId: "" }));
    this.quorumLog = new MetadataQuorumLog(log.raftLog, log.history, voters);
    this.syncedOffset = peers === undefined ? 0 : log.endOffset;
    this.canVote = peers?.canVote ?? true;
    this.quorum = new Quorum({
      self,
      canVote: this.canVote,
      log: this.quorumLog,
      random,
      stored,
      electionTimeoutMs,
      fetchTimeoutMs,
      bootstrapIds: addresses.bootstrapIds,
      nowMs: clock.monotonic(),
    });
  }

  get voters(): readonly ReplicaKey[] {
    return this.quorumLog.voters;
  }

  /** Resolves once no disk write or fsync is in progress. */
  async settled(): Promise<void> {
    while (this.pendingWrite !== null) await this.pendingWrite;
  }

  private get pendingWrite(): Promise<void> | null {
    return this.writing ?? this.syncing ?? this.persisting;
  }

  /** Stops participating in the quorum. Pending fsyncs can still commit appended records. */
  stop(): void {
    if (this.state === "running") this.state = "stopped";
    this.ticking?.timer.cancel();
    this.requests.rejectAll();
  }

  fail(error: unknown): void {
    this.state = "failed";
    this.stop();
    this.options.onFailure(error);
  }

  /**
   * Passes an event to the core and applies its effects. `records` are those of a fetch response.
   */
  step(event: QuorumEvent, records: Uint8Array | null = null): void {
    this.whenWritten(() => {
      if (this.state === "stopped" && event.kind !== "flushed") return;
      this.applyEffects(this.quorum.step(event, this.options.clock.monotonic()), records);
    });
  }

  /** Runs `work` while no other write or fsync is in progress. Its failure fails this member. */
  async exclusively(work: () => Promise<void>): Promise<void> {
    while (this.writing !== null) await this.writing;
    if (this.state === "failed") return;
    this.holdUntil(Promise.resolve(this.syncing).then(work), () => this.syncSoon());
    await this.writing;
  }

  /** Runs `work` now, or after the disk write in progress. An exception fails this member. */
  private whenWritten(work: () => void): void {
    if (this.state === "failed") return;
    if (this.writing !== null) {
      this.postponed.push(work);
      return;
    }
    try {
      work();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Postpones all work until `write` completes. `onWritten` then runs first. */
  private holdUntil(write: Promise<void>, onWritten = () => {}): void {
    this.postponed.unshift(onWritten);
    this.writing = write.catch((error) => this.fail(error)).then(() => {
      this.writing = null;
      while (this.writing === null && this.postponed.length > 0) {
        this.whenWritten(this.postponed.shift()!);
      }
    });
  }

  private applyEffects(effects: readonly QuorumEffect[], records: Uint8Array | null): void {
    for (const [i, effect] of effects.entries()) {
      // Of two consecutive states, only the second needs to be written.
      if (effect.kind === "persist" && effects[i + 1]?.kind === "persist") continue;
      // A stopped member only notifies its listeners.
      if (this.state !== "running" && effect.kind !== "commit" && effect.kind !== "leader") {
        continue;
      }
      this.applyEffect(effect, records);
      if (this.writing === null) continue;
      this.postponed.unshift(() => this.applyEffects(effects.slice(i + 1), records));
      return;
    }
    this.options.onStep();
    this.syncSoon();
    this.scheduleTick();
  }

  private applyEffect(effect: QuorumEffect, records: Uint8Array | null): void {
    const { log, persist } = this.options;
    switch (effect.kind) {
      case "persist":
        this.unpersisted = null;
        return this.holdUntil(persist(effect.state));
      case "persistInBackground":
        this.unpersisted = effect.state;
        this.persisting ??= this.persistAll();
        return;
      case "send":
        this.send(effect.to, effect.request);
        return;
      case "reply":
        return this.requests.complete(effect.token, this.withRecords(effect.response));
      case "appendLeaderChange":
        return this.appendLeaderChange(effect.epoch, effect.grantingVoters);
      case "appendFetched":
        if (!records?.length) log.raftLog.health.onLeaderEndReached(log.raftLog.end);
        return this.onFetched(log.appendFetched(records ?? new Uint8Array()));
      case "appendRepaired":
        return this.onFetched(log.appendRepaired(records ?? new Uint8Array()));
      case "truncate":
        return this.truncate(effect.endOffset);
      case "fetchSnapshot":
        this.installs.run(() => this.install(effect.from, effect.end));
        return;
      case "commit":
        log.raftLog.raiseHighWatermark(effect.highWatermark);
        return log.delivery.deliverCommitted(effect.highWatermark);
      case "leader": {
        const { leaderId, epoch } = effect;
        if (this.options.onLeader(effect)) log.delivery.deliverLeaderChange({ leaderId, epoch });
      }
    }
  }

  /** Runs one write at a time, and skips the states that are replaced in the meantime. */
  private async persistAll(): Promise<void> {
    try {
      // Let the caller store this promise, and apply its other effects.
      await Promise.resolve();
      while (this.unpersisted !== null && this.state === "running") {
        const state = this.unpersisted;
        this.unpersisted = null;
        await this.options.persist(state);
      }
    } catch (error) {
      this.fail(error);
    } finally {
      this.persisting = null;
    }
  }

  private appendLeaderChange(epoch: number, grantingVoters: readonly ReplicaKey[]): void {
    const { self, log, logger, clock } = this.options;
    logger.info("elected leader of the metadata quorum", { epoch });
    const { voters } = this.quorumLog;
    log.appendLeaderChange({ leaderId: self.id, epoch, voters, grantingVoters }, clock.now());
  }

  private async send(to: number, request: PeerRequest): Promise<void> {
    const { peers, addresses, localEndpoints, restoreCheck, logger } = this.options;
    let reply: PeerReply | null = null;
    try {
      reply = await sendToPeer(peers!, to, request, localEndpoints, restoreCheck);
    } catch (error) {
      logger.debug("request to voter failed", { voter: to, error: String(error) });
      if (error instanceof PeerUnreachableError) this.step({ kind: "disconnected", from: to });
    }
    if (reply?.leaderAddress) addresses.learn(reply.response.leaderId, reply.leaderAddress);
    const response = reply?.response ?? null;
    this.step({ kind: "response", from: to, request, response }, reply?.records);
  }

  /**
   * Handles a peer's request. Rejects with BROKER_NOT_AVAILABLE if this member is stopped or
   * backlogged.
   */
  handleRequest(request: PeerRequest): Promise<PeerReply> {
    const { peers, log } = this.options;
    const loading = request.kind === "fetch" && (this.quorum.isLeader || request.isRepair)
      ? log.raftLog.preload(request.fetchOffset, peers?.fetchBytesMax ?? FETCH_BYTES_MAX)
      : null;
    return loading?.then(() => this.enqueue(request)) ?? this.enqueue(request);
  }

  private enqueue(request: PeerRequest): Promise<PeerReply> {
    if (this.state !== "running" || this.postponed.length >= POSTPONED_MAX) {
      return Promise.reject(new KafkaError("BROKER_NOT_AVAILABLE"));
    }
    return this.requests.add((token) => this.step({ kind: "request", request, token }));
  }

  private withRecords(response: PeerResponse): PeerReply {
    const { peers, log, addresses } = this.options;
    const reply = { response, records: null, leaderAddress: addresses.of(response.leaderId) };
    if (response.kind !== "fetch" || response.outcome?.kind !== "records") return reply;
    const bytesMax = peers?.fetchBytesMax ?? FETCH_BYTES_MAX;
    try {
      return { ...reply, records: log.raftLog.read(response.outcome.offset, bytesMax) };
    } catch (error) {
      if (!(error instanceof DamagedLogError || isOutOfResources(error))) throw error;
      // The replica retries after a backoff, while the log is being repaired.
      return { ...reply, response: { ...response, outcome: null } };
    }
  }

  private onFetched(problem: string | null): void {
    const { logger, clock } = this.options;
    if (problem === null) {
      this.isFlushAwaited = true;
      // The remaining effects of this step come first.
      if (!this.canVote) queueMicrotask(() => this.step({ kind: "fetchAppended" }));
      return;
    }
    logger.warn("rejected invalid records from the metadata quorum leader", { problem });
    const resume = () => this.step({ kind: "flushed", endOffset: this.syncedOffset });
    // A truncation in progress lowers `syncedOffset` only when it completes.
    clock.schedule(INVALID_RECORDS_BACKOFF_MS, () => this.whenWritten(resume));
  }

  private truncate(endOffset: number): void {
    const { log, logger } = this.options;
    logger.info("truncating uncommitted records from the metadata log", {
      endOffset,
      records: log.endOffset - endOffset,
    });
    this.changeLog(log.truncate(endOffset), { kind: "flushed", endOffset });
  }

  /** Postpones all work until the log is changed, and then notifies the core. */
  private changeLog(change: Promise<void>, done: QuorumEvent): void {
    const changed = change.then(() => {
      this.syncedOffset = this.options.log.endOffset;
    });
    this.holdUntil(changed, () => this.step(done));
  }

  /** Fetches the leader's snapshot and installs it, unless the leader changes first. */
  private async install(from: number, id: LogEnd): Promise<void> {
    const { peers, self, files, directory, log, logger } = this.options;
    const { leader } = this.quorum;
    const requireSameLeader = () => {
      const { epoch, leaderId } = this.quorum.leader;
      const isCurrent = epoch === leader.epoch && leaderId === leader.leaderId;
      if (!isCurrent || this.state !== "running") {
        throw new SnapshotTransferError("the leader has changed");
      }
    };
    const onChunk = () => {
      requireSameLeader();
      this.step({ kind: "installing" });
    };
    try {
      log.raftLog.keepWritable();
      const source = { peers: peers!, from, leader, self, id };
      const copied = await copySnapshot(source, files, directory, onChunk);
      // The log must not change during another write, and postponed events may change the leader.
      while (this.writing !== null) await this.writing;
      requireSameLeader();
      logger.info("installing metadata snapshot from the leader", { ...id });
      const restarted = log.restartFrom(copied).then(async () => {
        if (log.raftLog.health.lostEnd === null) return;
        log.appendKept();
        await log.raftLog.sync();
      });
      this.changeLog(restarted, { kind: "installed", succeeded: true });
      await this.writing;
    } catch (error) {
      const isRetriable = error instanceof SnapshotTransferError || isOutOfResources(error);
      if (!isRetriable) return this.fail(error);
      logger.warn("failed to fetch metadata snapshot from the leader", {
        ...id,
        error: String(error),
      });
      this.step({ kind: "installed", succeeded: false });
    }
  }

  /** Runs one fsync at a time. Records that are appended in the meantime share the next one. */
  private syncSoon(): void {
    if (this.mustSync) this.syncing ??= this.syncAll();
  }

  private get mustSync(): boolean {
    return this.isFlushAwaited || this.syncedOffset < this.options.log.endOffset;
  }

  private async syncAll(): Promise<void> {
    const { log } = this.options;
    try {
      // Let the caller's other synchronous appends share this fsync.
      await Promise.resolve();
      while (this.mustSync && this.state !== "failed" && this.writing === null) {
        this.isFlushAwaited = false;
        if (this.syncedOffset < log.endOffset) this.syncedOffset = await log.raftLog.sync();
        this.step({ kind: "flushed", endOffset: this.syncedOffset });
      }
    } catch (error) {
      this.fail(error);
    } finally {
      this.syncing = null;
    }
  }

  private scheduleTick(): void {
    const atMs = this.state === "running" ? this.quorum.deadlineMs : Infinity;
    if (atMs === (this.ticking?.atMs ?? Infinity)) return;
    this.ticking?.timer.cancel();
    this.ticking = null;
    if (atMs === Infinity) return;
    const { clock } = this.options;
    const timer = clock.schedule(atMs - clock.monotonic(), () => {
      this.ticking = null;
      this.step({ kind: "tick" });
    });
    this.ticking = { atMs, timer };
  }
}
