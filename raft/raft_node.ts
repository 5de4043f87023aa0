/**
 * A voter of the metadata quorum (KIP-595) and its log, `__cluster_metadata-0`.
 *
 * Whoever is above sees a replicated log: leaders change, records that a leader appended are committed some
 * time later or never, committed ones are delivered in order. Who leads and what is committed is decided by
 * the core (`consensus/`), which `quorum_driver.ts` runs.
 */
import { type Clock, every, type Timer } from "../lib/async/clock.ts";
import type { FileSystem } from "../lib/fs/files.ts";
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
import { Delivery } from "./log/listener_delivery.ts";
import { electionStateOf, ElectionStore } from "./election_store.ts";
import { fixedVoters } from "./membership/static_voters.ts";
import { JoinMarker } from "./membership/join_marker.ts";
import { type Address, type Endpoint, MemberAddresses } from "./transport/member_addresses.ts";
import { Membership } from "./membership/membership.ts";
import type { MetadataLogConfig } from "./log/metadata_log_config.ts";
import type { PeerAnswer } from "./transport/peer_messages.ts";
import type { QuorumPeers } from "./transport/peers.ts";
import { QuorumDriver } from "./quorum_driver.ts";
import { QuorumHistory } from "./log/voter_history.ts";
import { readElectionState } from "./quorum_state.ts";
import type { HeardLeader, LeaderAndEpoch, RaftListener } from "./raft_listener.ts";
import { RaftLog } from "./log/raft_log.ts";
import { ReplicatedLog } from "./log/replicated_log.ts";
import type { SnapshotId } from "./log/snapshot.ts";
import { readSnapshotRequest, snapshotAnswer } from "./transport/snapshot_exchange.ts";
import type { SnapshotWriter } from "./log/snapshot_writer.ts";
import type { VoterChanges } from "./membership/voter_changes.ts";

/** How often old snapshots and segments are deleted that need not be kept, in milliseconds. */
const CLEAN_INTERVAL_MS = 60_000;

export interface RaftNodeOptions {
  readonly nodeId: number;
  readonly directoryId: string;
  /** The metadata log's own folder. */
  readonly directory: string;
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly logEnvironment: LogEnvironment;
  readonly config: MetadataLogConfig;
  readonly logger: LogOutput;
  /** The other voters; absent where there are none. */
  readonly peers?: QuorumPeers;
  /** Called once if the member fails after `start` has resolved. */
  readonly onFatal?: (error: unknown) => void;
}

/** What DescribeQuorum tells of a replica. */
export interface ReplicaProgress {
  readonly replicaId: number;
  readonly directoryId: string;
  readonly logEndOffset: number;
  readonly lastFetchMs: number;
  readonly lastCaughtUpMs: number;
}

export class RaftNode {
  private readonly history = new QuorumHistory();
  private readonly delivery = new Delivery((error) => this.driver?.fail(error));
  private readonly files: RaftLog;
  private readonly log: ReplicatedLog;
  private readonly elections: ElectionStore;
  /** Null until the start. */
  private driver: QuorumDriver | null = null;
  private addresses: MemberAddresses | null = null;
  private fixedVoterIds: readonly number[] = [];
  /** Null also where no other node can be met. */
  private membership: Membership | null = null;
  private isStarted = false;
  private isClosed = false;
  private failure: { readonly error: unknown } | null = null;
  private cleaning: Timer | null = null;

  /** Opens the log. Throws `MalformedFileError` where it, or what a snapshot stands for, is damaged. */
  constructor(private readonly options: RaftNodeOptions) {
    this.files = new RaftLog(options);
    this.log = new ReplicatedLog(this.files, this.history, this.delivery);
    this.elections = new ElectionStore(options, this.history);
  }

  /** Whether this node leads, and all listeners know: what they do is based on all that is committed. */
  private get leads(): boolean {
    const { told } = this.delivery;
    const quorum = this.driver?.quorum;
    if (quorum === undefined || this.isClosed || this.failure !== null) return false;
    return quorum.isLeader && told.leaderId === this.options.nodeId && told.epoch === quorum.epoch;
  }

  get leaderAndEpoch(): LeaderAndEpoch {
    const { epoch, leaderId } = this.driver?.quorum.leader ?? this.delivery.told;
    return { leaderId: leaderId === this.options.nodeId && !this.leads ? -1 : leaderId, epoch };
  }

  /** The last other node that led and has answered this one; null where there was none. */
  get heardLeader(): HeardLeader | null {
    return this.driver?.quorum.fetching.heardLeader ?? null;
  }

  /** Up to when this node certainly knew all that was decided, on the monotonic clock. */
  get informedMs(): number {
    return this.driver?.quorum.informedMs(this.options.clock.monotonic()) ?? -Infinity;
  }

  /** Everything before it is committed. */
  get highWatermark(): number {
    return this.driver?.quorum.highWatermark ?? 0;
  }

  /** The offset that the next appended record gets. */
  get logEndOffset(): number {
    return this.log.endOffset;
  }

  /** All that is committed, as far back as the log goes. */
  *committedBatches(): Generator<BatchView> {
    const { files: { start }, highWatermark } = this;
    for (const batch of this.files.batches(start.endOffset)) {
      if (batch.baseOffset >= highWatermark) return;
      yield batch;
    }
  }

  /** All that the log has after the snapshot that the start began from, committed or not. */
  storedBatches(): Generator<BatchView> {
    return this.files.batches();
  }

  /** The finalised kraft.version: 1 with dynamic voters. */
  get kraftVersionLevel(): number {
    return this.history.latest.kraftVersion;
  }

  /** Who votes as far as this node knows. */
  get voters(): readonly ReplicaKey[] {
    return this.driver?.voters ?? [];
  }

  /** Whether this node is the only voter, so that no other node can be elected. */
  get isOnlyVoter(): boolean {
    return this.driver?.quorum.isAlone ?? false;
  }

  /** Changes who votes, where this node leads; null where other controllers cannot reach it. */
  get voterChanges(): VoterChanges | null {
    return this.membership?.changes ?? null;
  }

  /** Fulfils once this node votes, if it is to: at once unless its disk was replaced, or it joins. */
  async takePlace(): Promise<void> {
    await this.membership?.settle();
    if (this.failure !== null) throw this.failure.error;
  }

  addListener(listener: RaftListener): void {
    this.delivery.addListener(listener);
  }

  /**
   * Reads the log and begins to take part in the quorum. Fulfils once the listeners know all that follows
   * from the log alone: for the only voter that it leads, and everything that it has.
   * Others reach this node at `endpoints`, unless the configuration says where they reach it as a voter.
   * Throws `MalformedFileError` for a damaged file, `DirectoryUnusableError` for other voters' log.
   */
  async start(endpoints: readonly Endpoint[] = []): Promise<void> {
    const { options } = this;
    const { nodeId, files, directory, clock, logger, peers, logEnvironment: { random } } = options;
    const stored = readElectionState(files, directory);
    const restored = this.files.takeRestored();
    this.log.replay(restored);
    this.fixedVoterIds = this.findFixedVoters(stored?.voterIds ?? []);
    // What a killed process wrote need not be on the device: it would count for a majority.
    if (peers !== undefined) await this.files.sync();
    const own = peers?.voters.find(({ id, host }) => id === nodeId && host !== "");
    const joinMarker = new JoinMarker(files, directory);
    // The only configured voter has no quorum to join.
    const mustJoin = own !== undefined && peers!.voters.length > 1;
    if (mustJoin && this.log.endOffset === 0) await joinMarker.set();
    const ownEndpoints = endpoints.map((each) =>
      each.name === peers?.listenerName ? { ...each, ...own } : each
    );
    const addresses = this.addresses = new MemberAddresses({
      nodeId,
      own: ownEndpoints,
      voters: peers?.voters ?? [],
      bootstrapServers: peers?.bootstrapServers ?? [],
      listenerName: peers?.listenerName ?? "",
      history: this.history,
    });
    const { log, fixedVoterIds } = this;
    const driver = this.driver = new QuorumDriver({
      self: this.self,
      log,
      peers,
      addresses,
      fixedVoterIds,
      ownEndpoints,
      files,
      directory,
      clock,
      random,
      logger,
      stored: stored && electionStateOf(stored),
      persist: (state) => this.elections.save(state, fixedVoterIds),
      onLeader: (leader) => this.membership?.noteLeader(leader) ?? true,
      onStep: () => this.membership?.advance(),
      onFailure: (error) => this.noteFailure(error),
    });
    if (peers !== undefined) {
      const self = { replica: this.self, endpoints: ownEndpoints };
      this.membership = new Membership({
        self,
        log,
        driver,
        addresses,
        peers,
        fixedVoterIds,
        joinMarker,
        clock,
        logger,
      });
    }
    if (restored !== null) this.delivery.tellSnapshot(restored);
    this.driver.step({ kind: "tick" });
    await this.settled();
    if (this.failure !== null) throw this.failure.error;
    this.isStarted = true;
    this.cleaning = every(clock, CLEAN_INTERVAL_MS, () => this.files.clean());
  }

  /** `stored` are the voter IDs in `quorum-state`. */
  private findFixedVoters(stored: readonly number[]): readonly number[] {
    const { nodeId, directory, peers } = this.options;
    return fixedVoters({
      nodeId,
      directory,
      configured: peers?.voters.map(({ id }) => id) ?? null,
      stored,
      inLog: this.history.latest.voters?.map(({ voterId }) => voterId) ?? null,
    });
  }

  /** The name of this member. Whoever has the log of the only voter has its disk, too. */
  private get self(): ReplicaKey {
    const { nodeId: id, directoryId, peers } = this.options;
    const [voter] = this.history.latest.voters ?? [];
    const isOnly = peers === undefined && voter?.voterId === id;
    return { id, directoryId: isOnly ? voter.voterDirectoryId : directoryId };
  }

  /** Fulfils once nothing is under way any more that this node does by itself. */
  private async settled(): Promise<void> {
    await this.driver?.settled();
    await this.delivery.settled();
  }

  /**
   * Appends records as one batch, as the leader of the present epoch. `baseOffset` is where the
   * first will be; `committed` fulfils once they are. Throws NOT_CONTROLLER on a node that does not
   * lead; `committed` rejects with it where the node ceases to before it knows.
   */
  append(values: readonly Uint8Array[]): { baseOffset: number; committed: Promise<void> } {
    const { driver } = this;
    if (driver === null || !this.leads) throw new KafkaError("NOT_CONTROLLER");
    const baseOffset = this.log.endOffset;
    const lastOffset = this.log.append(values, driver.quorum.epoch, this.options.clock.now());
    const committed = this.delivery.committed(lastOffset);
    driver.step({ kind: "appended" });
    return { baseOffset, committed };
  }

  /** Resolves once listeners have all records before `endOffset`. Rejects if this member fails. */
  reached(endOffset: number): Promise<void> {
    return this.delivery.reached(endOffset);
  }

  /** Where a member's listener for controllers is, by its id, as far as that is known. */
  addressOf(id: number): Address | undefined {
    return this.addresses?.of(id);
  }

  /** Answers another member of the quorum. `endpoints` are the asker's, where it says them. */
  async answer(request: PeerRequest, endpoints: readonly Endpoint[] = []): Promise<PeerAnswer> {
    if (this.driver === null) throw new KafkaError("BROKER_NOT_AVAILABLE");
    const answer = await this.driver.answer(request);
    const address = endpoints.find(({ name }) => name === this.options.peers?.listenerName);
    const { leaderId } = answer.response;
    const isBelieved = request.kind === "beginEpoch" && request.leaderId === leaderId;
    if (isBelieved && address !== undefined) this.addresses?.note(leaderId, address);
    return answer;
  }

  /** Gives another member a part of a snapshot (FetchSnapshot, 59). */
  answerFetchSnapshot(request: FetchSnapshotRequest): FetchSnapshotResponse {
    const asked = readSnapshotRequest(request);
    const quorum = this.driver?.quorum;
    const known = quorum?.leader ?? { epoch: 0, leaderId: -1 };
    if (!quorum?.isLeader || asked.epoch !== known.epoch) {
      return snapshotAnswer(asked, known, ErrorCode.NOT_LEADER_OR_FOLLOWER);
    }
    this.driver?.step({ kind: "shared", replica: asked.replica });
    const part = this.files.readSnapshotPart(asked.id, asked.position, asked.bytesMax);
    const isBeyond = part !== null && asked.position >= part.sizeBytes;
    const problem = isBeyond ? ErrorCode.POSITION_OUT_OF_RANGE : ErrorCode.SNAPSHOT_NOT_FOUND;
    return snapshotAnswer(asked, known, part === null || isBeyond ? problem : part);
  }

  /** A disk operation or a listener failed, so this member no longer takes part in the quorum. */
  private noteFailure(error: unknown): void {
    if (this.failure !== null) return;
    this.failure = { error };
    // Any other error would become UNKNOWN_SERVER_ERROR, which clients and brokers do not retry.
    const reason = error instanceof KafkaError ? error : new KafkaError("NOT_CONTROLLER");
    this.delivery.tellLeader({ leaderId: -1, epoch: this.leaderAndEpoch.epoch }, reason);
    this.delivery.fail(error);
    // Before that, `start` throws the error.
    if (this.isStarted) this.reportFatal(error);
  }

  /** The member cannot recover, so its node must exit. */
  reportFatal(error: unknown): void {
    this.options.logger.error("metadata quorum member failed", { error: String(error) });
    this.options.onFatal?.(error);
  }

  /** What the leader knows of voters and observers (DescribeQuorum, 55); null on other nodes. */
  describe(): { voters: ReplicaProgress[]; observers: ReplicaProgress[] } | null {
    const { clock } = this.options;
    const nowMs = clock.monotonic();
    const known = this.leads ? this.driver!.quorum.describe(nowMs) : null;
    if (known === null) return null;
    const toWall = (ms: number) => ms < 0 ? -1 : Math.trunc(clock.now() - nowMs + ms);
    const told = ({ replica, endOffset, lastFetchMs, caughtUpMs }: Progress): ReplicaProgress => ({
      replicaId: replica.id,
      directoryId: replica.directoryId,
      logEndOffset: endOffset,
      lastFetchMs: toWall(lastFetchMs),
      lastCaughtUpMs: toWall(caughtUpMs),
    });
    return { voters: known.voters.map(told), observers: known.observers.map(told) };
  }

  /**
   * Begins a snapshot of everything before `id.endOffset`; null where there is one already.
   * `lastContainedLogTimestamp` is the time of the last batch in it, in milliseconds since 1970.
   * Throws `RangeError` for an id that is not the end of a committed batch.
   */
  createSnapshot(id: SnapshotId, lastContainedLogTimestamp: number): SnapshotWriter | null {
    const quorum = this.history.before(id.endOffset);
    return this.files.createSnapshot(id, lastContainedLogTimestamp, quorum);
  }

  /** Lets another voter lead, if there are others, and closes the log in order. */
  async close(): Promise<void> {
    if (this.driver?.quorum.isAlone === false) this.driver.step({ kind: "resign" });
    this.stopTimers();
    await this.settled();
    await this.files.close();
  }

  /** Lets go without writing: what a crash would do, for tests. */
  abandon(): void {
    // Disk operations that are still in progress now fail, which is not worth reporting.
    this.isStarted = false;
    this.stopTimers();
    this.delivery.abandon();
    this.files.abandon();
  }

  private stopTimers(): void {
    this.isClosed = true;
    this.elections.close();
    this.membership?.stop();
    this.driver?.stop();
    this.cleaning?.cancel();
  }
}
