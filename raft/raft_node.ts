/**
 * A member of the metadata quorum (KIP-595) and its log, `__cluster_metadata-0`.
 *
 * Callers see a replicated log: leaders change, appended records are committed later or never, and
 * committed records are delivered in order. Elections and commits are decided by the core
 * (`consensus/`), which `quorum_driver.ts` runs.
 */
import { type Clock, every, type Timer } from "../lib/async/clock.ts";
import type { LogOutput } from "../lib/logging/log_output.ts";
import type { BatchView } from "../protocol/records/batch.ts";
import { ErrorCode, KafkaError } from "../protocol/errors.ts";
import type {
  FetchSnapshotRequest,
  FetchSnapshotResponse,
} from "../protocol/messages/59_fetch_snapshot.ts";
import type { LogEnvironment } from "../storage/log/log_environment.ts";
import type { Progress } from "./consensus/followers.ts";
import type { PeerRequest, ReplicaKey } from "./consensus/messages.ts";
import { ListenerDelivery } from "./log/listener_delivery.ts";
import { electionStateOf, ElectionStore } from "./election_store.ts";
import { resolveStaticVoters } from "./membership/static_voters.ts";
import { JoinMarker } from "./membership/join_marker.ts";
import { type Address, type Endpoint, MemberAddresses } from "./transport/member_addresses.ts";
import { QuorumMembership } from "./membership/membership.ts";
import type { MetadataLogConfig } from "./log/metadata_log_config.ts";
import type { PeerReply } from "./transport/peer_messages.ts";
import type { QuorumPeers } from "./transport/peers.ts";
import { NEVER_RESTORED, RestoreCheck } from "./transport/restore_check.ts";
import { QuorumDriver } from "./quorum_driver.ts";
import { VoterHistory } from "./log/voter_history.ts";
import { LogInspection, recoverCommand } from "./log/log_start.ts";
import { MetadataScrubber, type RepairSource } from "./repair/scrubber.ts";
import type { LeaderAndEpoch, LeaderContact, RaftListener } from "./raft_listener.ts";
import type { RaftLog } from "./log/raft_log.ts";
import { openRaftLog } from "./repair/open_log.ts";
import type { ReplicaLocation } from "./log/replica_checkpoint.ts";
import { ReplicatedLog } from "./log/replicated_log.ts";
import type { SnapshotId } from "./log/snapshot.ts";
import { readSnapshotRequest, snapshotResponse } from "./transport/snapshot_exchange.ts";
import type { SnapshotWriter } from "./log/snapshot_writer.ts";
import type { VoterChanges } from "./membership/voter_changes.ts";

/** How often retention is applied to snapshots and segments, in milliseconds. */
const CLEAN_INTERVAL_MS = 60_000;

export interface RaftNodeOptions extends ReplicaLocation {
  readonly nodeId: number;
  readonly clock: Clock;
  readonly logEnvironment: LogEnvironment;
  readonly config: MetadataLogConfig;
  readonly logger: LogOutput;
  /** Absent if this node is the only voter and has no controller listener. */
  readonly peers?: QuorumPeers;
  /** Whether the configuration names other controllers (default: whether `peers` has other voters). */
  readonly hasOtherControllers?: boolean;
  /** Without it, files are verified only at startup. */
  readonly repairSource?: RepairSource;
  /** Returns the restore time in the log's first batch or in a snapshot, or null if there is none. */
  readonly findRestoreTime?: (values: readonly Uint8Array[]) => number | null;
  /** Called once if the member fails after `start` has resolved. */
  readonly onFatal?: (error: unknown) => void;
}

/** A replica's progress, as DescribeQuorum reports it. */
export interface ReplicaProgress {
  readonly replicaId: number;
  readonly directoryId: string;
  readonly logEndOffset: number;
  readonly lastFetchMs: number;
  readonly lastCaughtUpMs: number;
}

/** The state of this node's metadata files. */
export interface MetadataIntegrity {
  /** Describes damage that is not repaired yet, or null. */
  readonly damage: string | null;
  /** If the repair needs another node, the command that accepts the loss instead. Otherwise null. */
  readonly recoverCommand: string | null;
  /** The number of repairs since startup. */
  readonly repairs: number;
  /** When all files were last verified, as Unix time in milliseconds. */
  readonly lastScrubMs: number | null;
}

export class RaftNode {
  private readonly history = new VoterHistory();
  private readonly delivery = new ListenerDelivery(
    (error) => this.driver?.fail(error),
    (endOffset) => this.raftLog.onDelivered(endOffset),
  );
  private readonly raftLog: RaftLog;
  private readonly log: ReplicatedLog;
  private readonly elections: ElectionStore;
  /** Null before `start`. */
  private driver: QuorumDriver | null = null;
  private addresses: MemberAddresses | null = null;
  private staticVoterIds: readonly number[] = [];
  /** Null before `start`, or if there are no peers. */
  private membership: QuorumMembership | null = null;
  private isStarted = false;
  private isClosed = false;
  private failure: { readonly error: unknown } | null = null;
  private cleaning: Timer | null = null;
  private readonly scrubber: MetadataScrubber | null;
  readonly restoreCheck: RestoreCheck;

  /** Opens the log. Throws `MalformedFileError` if it has lost records and there is no other voter. */
  constructor(private readonly options: RaftNodeOptions) {
    const { nodeId, peers, repairSource: source } = options;
    const found = new LogInspection(options, peers?.canVote === false);
    const hasOthers = options.hasOtherControllers ?? peers?.voters.some(({ id }) => id !== nodeId);
    if (peers === undefined || (found.recorded?.isOnlyVoter ?? !hasOthers)) found.requireComplete();
    else found.distrustLostVote();
    this.raftLog = openRaftLog({ ...options, onDamage: () => this.scrubber?.runSoon() }, found);
    this.restoreCheck = new RestoreCheck({
      ...options,
      hasHadLeader: () => this.driver!.quorum.hasHadLeader,
      onOutdated: (error) => this.driver!.fail(error),
    });
    this.log = new ReplicatedLog(this.raftLog, this.history, this.delivery, (values) => {
      this.restoreCheck.setRestoreTime(options.findRestoreTime?.(values) ?? NEVER_RESTORED);
    });
    this.elections = new ElectionStore(options, this.history, this.raftLog);
    this.scrubber = source === undefined ? null : new MetadataScrubber({
      ...options,
      log: this.log,
      source,
      repairElection: () => this.elections.repair(),
      exclusively: (work) => this.driver!.exclusively(work),
    });
  }

  get integrity(): MetadataIntegrity {
    const { loss, damage, repairs } = this.raftLog.health;
    return {
      damage: loss ?? (damage && `${damage.path}: ${damage.reason}`),
      recoverCommand: loss === null ? null : recoverCommand(this.options.directory),
      repairs,
      lastScrubMs: this.scrubber?.lastScrubMs ?? null,
    };
  }

  /**
   * Whether this node is the leader and its listeners have been notified, so they have all
   * committed records.
   */
  private get isLeader(): boolean {
    const delivered = this.delivery.deliveredLeader;
    const quorum = this.driver?.quorum;
    if (quorum === undefined || this.isClosed || this.failure !== null) return false;
    return quorum.isLeader && delivered.leaderId === this.options.nodeId &&
      delivered.epoch === quorum.epoch;
  }

  get leaderAndEpoch(): LeaderAndEpoch {
    const { epoch, leaderId } = this.driver?.quorum.leader ?? this.delivery.deliveredLeader;
    return { leaderId: leaderId === this.options.nodeId && !this.isLeader ? -1 : leaderId, epoch };
  }

  /** The last remote leader that responded to this node, or null. */
  get lastLeaderContact(): LeaderContact | null {
    return this.driver?.quorum.fetching.lastLeaderContact ?? null;
  }

  /**
   * The latest time at which this node is known to have had all committed records, on the monotonic
   * clock.
   */
  get caughtUpMs(): number {
    return this.driver?.quorum.caughtUpMs(this.options.clock.monotonic()) ?? -Infinity;
  }

  /** How long a fetch from the leader usually takes. */
  get usualFetchMs(): number {
    return this.driver?.quorum.fetching.usualFetchMs ?? 0;
  }

  /** All records below this offset are committed. */
  get highWatermark(): number {
    return this.driver?.quorum.highWatermark ?? 0;
  }

  get logEndOffset(): number {
    return this.log.endOffset;
  }

  /** Loads the log into the page cache, so that `committedBatches` does not wait for the disk. */
  preloadLog(): Promise<void> {
    return this.raftLog.preloadAll();
  }

  /** Yields the committed batches from the log start offset. */
  *committedBatches(): Generator<BatchView> {
    const { raftLog: { start }, highWatermark } = this;
    for (const batch of this.raftLog.batches(start.endOffset)) {
      if (batch.baseOffset >= highWatermark) return;
      yield batch;
    }
  }

  /** Yields all batches after the snapshot that was loaded at startup, committed or not. */
  storedBatches(): Generator<BatchView> {
    return this.raftLog.batches();
  }

  /** The finalized kraft.version, which is 1 with dynamic voters. */
  get kraftVersionLevel(): number {
    return this.history.latest.kraftVersion;
  }

  /** The latest voter set that this node knows. */
  get voters(): readonly ReplicaKey[] {
    return this.driver?.voters ?? [];
  }

  /** Whether this node is the only voter, so that no other node can be elected. */
  get isOnlyVoter(): boolean {
    return this.driver?.quorum.isOnlyVoter ?? false;
  }

  /** Changes the voter set on the leader. Null if this node has no controller listener. */
  get voterChanges(): VoterChanges | null {
    return this.membership?.changes ?? null;
  }

  /**
   * Resolves once this node is a voter, if it should be one. It waits only if the node is joining
   * or its disk was replaced.
   */
  async waitUntilVoter(): Promise<void> {
    await this.membership?.settle();
    if (this.failure !== null) throw this.failure.error;
  }

  addListener(listener: RaftListener): void {
    this.delivery.addListener(listener);
  }

  /**
   * Replays the log and joins the quorum. Resolves once the listeners have everything that the
   * local log alone determines; for the only voter, that is all records and its election.
   * `endpoints` are the advertised endpoints, unless `controller.quorum.voters` has an address for
   * this node.
   *
   * Throws `MalformedFileError` for a corrupt file, and `DirectoryUnusableError` for another
   * quorum's log.
   */
  async start(endpoints: readonly Endpoint[] = []): Promise<void> {
    const { options } = this;
    const { nodeId, files, directory, clock, logger, peers, logEnvironment: { random } } = options;
    const stored = this.raftLog.checkpoint.state.election;
    const restored = this.raftLog.takeRestored();
    this.log.replay(restored);
    this.staticVoterIds = this.findStaticVoters(stored?.voterIds ?? []);
    // A killed process may have left unsynced records, which must be durable before they count
    // toward a majority.
    if (peers !== undefined || this.raftLog.health.loss !== null) await this.raftLog.sync();
    const configured = peers?.voters.find(({ id, host }) => id === nodeId && host !== "");
    const joinMarker = new JoinMarker(files, directory);
    // The only configured voter has no quorum to join.
    const mustJoin = configured !== undefined && peers!.voters.length > 1;
    if (mustJoin && this.log.endOffset === 0 && this.raftLog.health.loss === null) {
      await joinMarker.set();
    }
    const localEndpoints = endpoints.map((each) =>
      each.name === peers?.listenerName ? { ...each, ...configured } : each
    );
    const addresses = this.addresses = new MemberAddresses({
      nodeId,
      localEndpoints,
      voters: peers?.voters ?? [],
      bootstrapServers: peers?.bootstrapServers ?? [],
      listenerName: peers?.listenerName ?? "",
      history: this.history,
    });
    const { log, staticVoterIds } = this;
    const driver = this.driver = new QuorumDriver({
      self: this.self,
      log,
      peers,
      addresses,
      staticVoterIds,
      localEndpoints,
      restoreCheck: this.restoreCheck,
      files,
      directory,
      clock,
      random,
      logger,
      stored: stored && electionStateOf(stored),
      persist: (state) => this.elections.save(state, staticVoterIds),
      onLeader: (leader) => this.membership?.onLeaderChange(leader) ?? true,
      onStep: () => this.onStep(),
      onFailure: (error) => this.handleFailure(error),
    });
    if (peers !== undefined) {
      const self = { replica: this.self, endpoints: localEndpoints };
      this.membership = new QuorumMembership({
        self,
        log,
        driver,
        addresses,
        peers,
        staticVoterIds,
        joinMarker,
        clock,
        logger,
      });
    }
    if (restored !== null) this.delivery.deliverSnapshot(restored);
    await this.run(driver);
  }

  private async run(driver: QuorumDriver): Promise<void> {
    driver.step({ kind: "tick" });
    await this.settled();
    if (this.failure === null) await this.scrubber?.start();
    if (this.failure !== null) throw this.failure.error;
    if (this.isClosed) return;
    this.isStarted = true;
    this.cleaning = every(this.options.clock, CLEAN_INTERVAL_MS, () => this.raftLog.clean());
  }

  private onStep(): void {
    this.membership?.advance();
    const { isOnlyVoter, raftLog: { checkpoint, health: { loss } } } = this;
    if (loss === null && checkpoint.state.isOnlyVoter !== isOnlyVoter) {
      checkpoint.update({ isOnlyVoter });
    }
  }

  /** `stored` are the voter IDs in `quorum-state`. */
  private findStaticVoters(stored: readonly number[]): readonly number[] {
    const { nodeId, directory, peers } = this.options;
    return resolveStaticVoters({
      nodeId,
      directory,
      configured: peers?.voters.map(({ id }) => id) ?? null,
      stored,
      inLog: this.history.latest.voters?.map(({ voterId }) => voterId) ?? null,
    });
  }

  /** This member's replica key. A single voter adopts the directory id in its log. */
  private get self(): ReplicaKey {
    const { nodeId: id, directoryId, peers } = this.options;
    const [voter] = this.history.latest.voters ?? [];
    const isOnly = peers === undefined && voter?.voterId === id;
    return { id, directoryId: isOnly ? voter.voterDirectoryId : directoryId };
  }

  /** Resolves once all pending disk writes and listener deliveries are complete. */
  private async settled(): Promise<void> {
    await this.driver?.settled();
    await this.delivery.settled();
  }

  /**
   * Appends records as one batch in the current epoch. `committed` resolves once they are
   * committed, and rejects with NOT_CONTROLLER if this node loses leadership first. Throws
   * NOT_CONTROLLER if this node is not the leader.
   */
  append(values: readonly Uint8Array[]): { baseOffset: number; committed: Promise<void> } {
    const { driver } = this;
    if (driver === null || !this.isLeader) throw new KafkaError("NOT_CONTROLLER");
    const baseOffset = this.log.endOffset;
    const lastOffset = this.log.append(values, driver.quorum.epoch, this.options.clock.now());
    const committed = this.delivery.committed(lastOffset);
    driver.step({ kind: "appended" });
    return { baseOffset, committed };
  }

  /** Resolves once listeners have all records before `endOffset`. Rejects if this member fails. */
  waitForOffset(endOffset: number): Promise<void> {
    return this.delivery.waitForOffset(endOffset);
  }

  /** Returns the address of a member's controller listener, if it is known. */
  addressOf(id: number): Address | undefined {
    return this.addresses?.of(id);
  }

  /** Handles a peer's request. `endpoints` are the sender's, if the request includes them. */
  async handleRequest(
    request: PeerRequest,
    endpoints: readonly Endpoint[] = [],
  ): Promise<PeerReply> {
    if (this.driver === null) throw new KafkaError("BROKER_NOT_AVAILABLE");
    const reply = await this.driver.handleRequest(request);
    const address = endpoints.find(({ name }) => name === this.options.peers?.listenerName);
    const { leaderId } = reply.response;
    const isAccepted = request.kind === "beginEpoch" && request.leaderId === leaderId;
    if (isAccepted && address !== undefined) this.addresses?.learn(leaderId, address);
    return reply;
  }

  /** Handles FetchSnapshot (59). */
  async handleFetchSnapshot(request: FetchSnapshotRequest): Promise<FetchSnapshotResponse> {
    const range = readSnapshotRequest(request);
    const quorum = this.driver?.quorum;
    const leader = quorum?.leader ?? { epoch: 0, leaderId: -1 };
    if (!(quorum?.isLeader || quorum?.servesRepairs) || range.epoch !== leader.epoch) {
      return snapshotResponse(range, leader, ErrorCode.NOT_LEADER_OR_FOLLOWER);
    }
    this.driver?.step({ kind: "snapshotChunkSent", replica: range.replica });
    // Only the recipient verifies the chunks, and it would fetch a damaged snapshot forever.
    if (range.position === 0) this.scrubber?.runSoon();
    const chunk = await this.raftLog.readSnapshotChunk(range.id, range.position, range.bytesMax);
    const isBeyond = chunk !== null && range.position >= chunk.sizeBytes;
    const problem = isBeyond ? ErrorCode.POSITION_OUT_OF_RANGE : ErrorCode.SNAPSHOT_NOT_FOUND;
    return snapshotResponse(range, leader, chunk === null || isBeyond ? problem : chunk);
  }

  /** A disk operation or a listener failed, so this member no longer takes part in the quorum. */
  private handleFailure(error: unknown): void {
    if (this.failure !== null) return;
    this.failure = { error };
    this.scrubber?.abandon();
    // Any other error would become UNKNOWN_SERVER_ERROR, which clients and brokers do not retry.
    const reason = error instanceof KafkaError ? error : new KafkaError("NOT_CONTROLLER");
    this.delivery.deliverLeaderChange({ leaderId: -1, epoch: this.leaderAndEpoch.epoch }, reason);
    this.delivery.fail(error);
    // Before that, `start` throws the error.
    if (this.isStarted) this.reportFatal(error);
  }

  /** The member cannot recover, so its node must exit. */
  reportFatal(error: unknown): void {
    this.options.logger.error("metadata quorum member failed", { error: String(error) });
    this.options.onFatal?.(error);
  }

  /**
   * Returns the progress of the voters and observers for DescribeQuorum (55), or null if this node
   * is not the leader.
   */
  describe(): { voters: ReplicaProgress[]; observers: ReplicaProgress[] } | null {
    const { clock } = this.options;
    const nowMs = clock.monotonic();
    const progress = this.isLeader ? this.driver!.quorum.describe(nowMs) : null;
    if (progress === null) return null;
    const toWall = (ms: number) => ms < 0 ? -1 : Math.trunc(clock.now() - nowMs + ms);
    const toProgress = (
      { replica, endOffset, lastFetchMs, caughtUpMs }: Progress,
    ): ReplicaProgress => ({
      replicaId: replica.id,
      directoryId: replica.directoryId,
      logEndOffset: endOffset,
      lastFetchMs: toWall(lastFetchMs),
      lastCaughtUpMs: toWall(caughtUpMs),
    });
    return {
      voters: progress.voters.map(toProgress),
      observers: progress.observers.map(toProgress),
    };
  }

  /**
   * Starts a snapshot of all records below `id.endOffset`, or returns null if it already exists.
   * `lastContainedLogTimestamp` is the timestamp of its last batch, as Unix time in milliseconds.
   * Throws `RangeError` if `id` is not the end of a committed batch.
   */
  createSnapshot(id: SnapshotId, lastContainedLogTimestamp: number): SnapshotWriter | null {
    const quorum = this.history.before(id.endOffset);
    return this.raftLog.createSnapshot(id, lastContainedLogTimestamp, quorum);
  }

  /** Hands leadership to another voter, if there is one. That does not wait for the local disk. */
  resignIfLeader(): void {
    const { driver } = this;
    if (driver?.quorum.isLeader && !driver.quorum.isOnlyVoter) driver.step({ kind: "resign" });
  }

  /** Resigns if there are other voters, and closes the log cleanly. */
  async close(): Promise<void> {
    if (this.driver?.quorum.isOnlyVoter === false) this.driver.step({ kind: "resign" });
    this.stopTimers();
    await this.settled();
    await this.scrubber?.close(this.isStarted);
    await this.raftLog.close();
  }

  /** Releases resources without writing, to simulate a crash in tests. */
  abandon(): void {
    // Disk operations that are still in progress now fail, which is not worth reporting.
    this.isStarted = false;
    this.stopTimers();
    this.scrubber?.abandon();
    this.delivery.abandon();
    this.raftLog.abandon();
  }

  private stopTimers(): void {
    this.isClosed = true;
    this.elections.close();
    this.membership?.stop();
    this.driver?.stop();
    this.cleaning?.cancel();
  }
}
