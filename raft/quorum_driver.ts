/**
 * Runs the consensus core over a metadata log: tells it what happens, and does what it says, in that order.
 *
 * Writing `quorum-state`, truncating the log and installing a snapshot fsync off the event loop. Until such a
 * write completes, later effects and all events wait, so no message reveals state that is not yet on disk.
 */
import type { Clock, Timer } from "../lib/async/clock.ts";
import { type FileSystem, isOutOfDescriptors } from "../lib/fs/files.ts";
import type { LogOutput } from "../lib/logging/log_output.ts";
import { OneAtATime } from "../lib/async/serial_queue.ts";
import type { Random } from "../lib/random.ts";
import { PeerGoneError } from "../peers/peer_gone.ts";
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
import type { PeerAnswer } from "./transport/peer_messages.ts";
import { askPeer, OpenRequests, type QuorumPeers } from "./transport/peers.ts";
import { MetadataQuorumLog } from "./log/quorum_log.ts";
import type { ReplicatedLog } from "./log/replicated_log.ts";
import { copySnapshot, SnapshotTransferError } from "./transport/snapshot_exchange.ts";

/** Kafka's defaults, in milliseconds. A voter that is alone waits for nobody. */
const TIMEOUTS = { electionTimeoutMs: 1000, fetchTimeoutMs: 2000 };

/** How much of the log goes into an answer of a voter that has no peers, in bytes. */
const FETCH_BYTES_MAX = 1024 * 1024;

/** After how long records are asked for again that were not right, in milliseconds. */
const REFUSED_MS = 500;

/** Requests are rejected while this many events are waiting for the disk. */
const POSTPONED_MAX = 1000;

export interface DriverOptions {
  readonly self: ReplicaKey;
  readonly log: ReplicatedLog;
  /** Absent where this node is the only voter. */
  readonly peers?: QuorumPeers;
  readonly addresses: MemberAddresses;
  /** Who votes where the log does not say it. */
  readonly fixedVoterIds: readonly number[];
  /** Where others reach this node. */
  readonly ownEndpoints: readonly Endpoint[];
  /** What the member knew when it ended; null where it is new. */
  readonly stored: ElectionState | null;
  /** Saves the election state, and resolves once it is fsynced. */
  readonly persist: (state: ElectionState) => Promise<void>;
  readonly files: FileSystem;
  /** The metadata log's folder. */
  readonly directory: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: LogOutput;
  /** Told who leads before anybody else. Returns whether others are to know it already. */
  readonly onLeader: (leader: KnownLeader) => boolean;
  /** Called after each step. */
  readonly onStep: () => void;
  /** Told why this member takes no part any more. */
  readonly onFailure: (error: unknown) => void;
}

export class QuorumDriver {
  readonly quorum: Quorum;
  private readonly quorumLog: MetadataQuorumLog;
  private readonly requests = new OpenRequests();
  private readonly installs = new OneAtATime();
  private syncing: Promise<void> | null = null;
  /** Everything before it is on the device. */
  private syncedOffset: number;
  /** Whether the core waits to hear what is on the device, even if nothing new is. */
  private isAwaited = false;
  /** The disk write that all events wait for, or null. It never rejects. */
  private writing: Promise<void> | null = null;
  /** The work that waits for `writing`, in order. */
  private readonly postponed: (() => void)[] = [];
  private ticking: { readonly atMs: number; readonly timer: Timer } | null = null;
  private state: "running" | "stopped" | "failed" = "running";

  /** With other voters, all of the log is to be on the device: this member says how much it has. */
  constructor(private readonly options: DriverOptions) {
    const { self, log, peers, addresses, random, stored, clock } = options;
    const { electionTimeoutMs, fetchTimeoutMs } = peers ?? TIMEOUTS;
    const voters = options.fixedVoterIds.map((id) => ({ id, directoryId: "" }));
    this.quorumLog = new MetadataQuorumLog(log.files, log.history, voters);
    this.syncedOffset = peers === undefined ? 0 : log.endOffset;
    this.quorum = new Quorum({
      self,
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

  /** Fulfils once nothing is on the way to the device any more. */
  async settled(): Promise<void> {
    while (this.syncing !== null || this.writing !== null) await (this.writing ?? this.syncing);
  }

  /** What is appended is still committed; nothing else happens any more. */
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

  /** Lets the core know what has happened, and does what it says. `records` came with the event. */
  step(event: QuorumEvent, records: Uint8Array | null = null): void {
    this.whenWritten(() => {
      if (this.state === "stopped" && event.kind !== "flushed") return;
      this.carryOutAll(this.quorum.step(event, this.options.clock.monotonic()), records);
    });
  }

  /** Runs `work` now, or after the disk write in progress. An exception fails this member. */
  private whenWritten(work: () => void): void {
    if (this.state === "failed") return;
    if (this.writing !== null) return void this.postponed.push(work);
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

  private carryOutAll(effects: readonly QuorumEffect[], records: Uint8Array | null): void {
    for (const [i, effect] of effects.entries()) {
      // Of two states in a row the first is of no use to anybody.
      if (effect.kind === "persist" && effects[i + 1]?.kind === "persist") continue;
      // A stopped member only notifies its listeners.
      if (this.state !== "running" && effect.kind !== "commit" && effect.kind !== "leader") {
        continue;
      }
      this.carryOut(effect, records);
      if (this.writing === null) continue;
      return void this.postponed.unshift(() => this.carryOutAll(effects.slice(i + 1), records));
    }
    this.options.onStep();
    this.syncSoon();
    this.scheduleTick();
  }

  private carryOut(effect: QuorumEffect, records: Uint8Array | null): void {
    const { log, persist } = this.options;
    switch (effect.kind) {
      case "persist":
        return this.holdUntil(persist(effect.state));
      case "send":
        return void this.send(effect.to, effect.request);
      case "reply":
        return this.requests.settle(effect.token, this.withRecords(effect.response));
      case "appendLeaderChange":
        return this.appendLeaderChange(effect.epoch, effect.grantingVoters);
      case "appendFetched":
        return this.appendFetched(records ?? new Uint8Array());
      case "truncate":
        return this.truncate(effect.endOffset);
      case "fetchSnapshot":
        return void this.installs.run(() => this.install(effect.end));
      case "commit":
        log.files.raiseHighWatermark(effect.highWatermark);
        return log.delivery.tellCommitted(effect.highWatermark);
      case "leader": {
        const { leaderId, epoch } = effect;
        if (this.options.onLeader(effect)) log.delivery.tellLeader({ leaderId, epoch });
      }
    }
  }

  private appendLeaderChange(epoch: number, grantingVoters: readonly ReplicaKey[]): void {
    const { self, log, logger, clock } = this.options;
    logger.info("elected leader of the metadata quorum", { epoch });
    const { voters } = this.quorumLog;
    log.appendLeaderChange({ leaderId: self.id, epoch, voters, grantingVoters }, clock.now());
  }

  private async send(to: number, request: PeerRequest): Promise<void> {
    const { peers, addresses, ownEndpoints, logger } = this.options;
    let answer: PeerAnswer | null = null;
    try {
      answer = await askPeer(peers!, to, request, ownEndpoints);
    } catch (error) {
      logger.debug("a voter does not answer", { voter: to, error: String(error) });
      if (error instanceof PeerGoneError) this.step({ kind: "disconnected", from: to });
    }
    if (answer?.leaderAddress) addresses.note(answer.response.leaderId, answer.leaderAddress);
    const response = answer?.response ?? null;
    this.step({ kind: "response", from: to, request, response }, answer?.records);
  }

  /** Answers another member. Rejects with BROKER_NOT_AVAILABLE where this one takes no part any more. */
  answer(request: PeerRequest): Promise<PeerAnswer> {
    if (this.state !== "running" || this.postponed.length >= POSTPONED_MAX) {
      return Promise.reject(new KafkaError("BROKER_NOT_AVAILABLE"));
    }
    return this.requests.add((token) => this.step({ kind: "request", request, token }));
  }

  private withRecords(response: PeerResponse): PeerAnswer {
    const { peers, log, addresses } = this.options;
    const outcome = response.kind === "fetch" ? response.outcome : null;
    const bytesMax = peers?.fetchBytesMax ?? FETCH_BYTES_MAX;
    const records = outcome?.kind === "records" ? log.files.read(outcome.offset, bytesMax) : null;
    return { response, records, leaderAddress: addresses.of(response.leaderId) };
  }

  private appendFetched(records: Uint8Array): void {
    const { log, logger, clock } = this.options;
    const problem = log.appendFetched(records);
    if (problem === null) {
      this.isAwaited = true;
      return;
    }
    logger.warn("the leader of the metadata quorum sent records that are left out", { problem });
    clock.schedule(REFUSED_MS, () => this.step({ kind: "flushed", endOffset: this.syncedOffset }));
  }

  private truncate(endOffset: number): void {
    const { log, logger } = this.options;
    logger.info("cutting what the metadata quorum has not committed", {
      endOffset,
      records: log.endOffset - endOffset,
    });
    this.changeLog(log.truncate(endOffset), { kind: "flushed", endOffset });
  }

  /** Postpones all work until the log is changed, and then notifies the core. */
  private changeLog(change: Promise<void>, done: QuorumEvent): void {
    const changed = change.then(() => void (this.syncedOffset = this.options.log.endOffset));
    this.holdUntil(changed, () => this.step(done));
  }

  /** Gets a snapshot from the leader, and goes on from there if that still leads by then. */
  private async install(id: LogEnd): Promise<void> {
    const { peers, self, files, directory, log, logger } = this.options;
    const { leader } = this.quorum;
    const requireSameLeader = () => {
      const { epoch, leaderId } = this.quorum.leader;
      const isCurrent = epoch === leader.epoch && leaderId === leader.leaderId;
      if (!isCurrent || this.state !== "running") {
        throw new SnapshotTransferError("the leader has changed");
      }
    };
    const onPart = () => {
      requireSameLeader();
      this.step({ kind: "installing" });
    };
    try {
      const source = { peers: peers!, leader, self, id };
      const copied = await copySnapshot(source, files, directory, onPart);
      // The log must not change during another write, and postponed events may change the leader.
      while (this.writing !== null) await this.writing;
      requireSameLeader();
      logger.info("going on from the leader's snapshot of the metadata", { ...id });
      this.changeLog(log.restartFrom(copied), { kind: "installed", isWhole: true });
      await this.writing;
    } catch (error) {
      const isRetriable = error instanceof SnapshotTransferError || isOutOfDescriptors(error);
      if (!isRetriable) return this.fail(error);
      logger.warn("the leader's snapshot of the metadata cannot be fetched", {
        ...id,
        error: String(error),
      });
      this.step({ kind: "installed", isWhole: false });
    }
  }

  /** One sync at a time; what is appended meanwhile shares the next. */
  private syncSoon(): void {
    if (this.mustSync) this.syncing ??= this.syncAll();
  }

  private get mustSync(): boolean {
    return this.isAwaited || this.syncedOffset < this.options.log.endOffset;
  }

  private async syncAll(): Promise<void> {
    const { log } = this.options;
    try {
      // A turn's appends go to the device together.
      await Promise.resolve();
      while (this.mustSync && this.state !== "failed" && this.writing === null) {
        this.isAwaited = false;
        if (this.syncedOffset < log.endOffset) this.syncedOffset = await log.files.sync();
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
