/**
 * The leader's part in changing who votes (KIP-853): one change at a time, each committed before the next. A new
 * voter has to have the log already and to be reachable, so that the quorum does not come to need a member that
 * cannot help it.
 */
import { type Clock, pause } from "../../lib/async/clock.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import { isSameReplica, type ReplicaKey } from "../consensus/messages.ts";
import type { MemberAddresses } from "../transport/member_addresses.ts";
import type { QuorumPeers } from "../transport/peers.ts";
import type { QuorumDriver } from "../quorum_driver.ts";
import type { ReplicatedLog } from "../log/replicated_log.ts";
import {
  keyOf,
  type MemberDescription,
  type VoterEntry,
  voterEntry,
  withoutVoter,
  withUpdated,
  withVoter,
} from "./voter_set.ts";

/** How often the leader looks who has asked for more of the log, in milliseconds. */
const LOOK_MS = 20;

export interface VoterChangesOptions {
  readonly self: MemberDescription;
  readonly log: ReplicatedLog;
  readonly driver: QuorumDriver;
  readonly addresses: MemberAddresses;
  readonly peers: QuorumPeers;
  readonly clock: Clock;
}

export interface ChangeLimits {
  /** How long a change may take; it may come about all the same later. */
  readonly timeoutMs: number;
  /** Whether to wait until it is committed. */
  readonly waits?: boolean;
}

export class VoterChanges {
  private isBusy = false;
  /** When this node last became the leader, on the monotonic clock. */
  private electedMs = 0;

  constructor(private readonly options: VoterChangesOptions) {}

  /** Called when this node has become the leader. */
  noteElected(): void {
    this.electedMs = this.options.clock.monotonic();
  }

  /**
   * Adds a voter. It replaces a voter with the same id and another directory id that has stopped fetching.
   * Throws DUPLICATE_VOTER, and REQUEST_TIMED_OUT if the change is not possible at present.
   */
  add(member: MemberDescription, limits: ChangeLimits): Promise<void> {
    const { replica } = member;
    if (replica.id < 0 || replica.directoryId === "") {
      throw new KafkaError("INVALID_REQUEST", "A voter has an id and a directory");
    }
    this.requireEndpoint(member);
    const old = this.options.log.history.latest.voters?.find(({ voterId }) =>
      voterId === replica.id
    );
    const isReplacement = old !== undefined && old.voterDirectoryId !== replica.directoryId &&
      !this.isFetching(keyOf(old));
    if (isReplacement) {
      return this.exclusively(limits, () => this.replace(keyOf(old), member, limits));
    }
    return this.change(limits, async (voters) => {
      const next = withVoter(voters, voterEntry(member));
      await this.requireReady(member);
      return next;
    });
  }

  /** Whether a voter has fetched within the fetch timeout. A new leader assumes so at first. */
  isFetching(voter: ReplicaKey): boolean {
    const { driver, peers, clock } = this.options;
    const nowMs = clock.monotonic();
    const known = driver.quorum.describe(nowMs)?.voters
      .find(({ replica }) => isSameReplica(replica, voter));
    return nowMs - Math.max(known?.lastFetchMs ?? -1, this.electedMs) <= peers.fetchTimeoutMs;
  }

  /**
   * The leader makes both changes, so that the id keeps a voter even if the new member dies between them.
   * A removal alone would look like an operator's, after which the old voter would not rejoin.
   */
  private async replace(
    old: ReplicaKey,
    member: MemberDescription,
    { waits = true }: ChangeLimits,
  ): Promise<void> {
    await this.make(
      async (voters) => {
        const next = withoutVoter(voters, old);
        await this.requireReady(member);
        return next;
      },
      true,
      () => {
        // This node may have been paused, with the old voter's fetch still waiting to be read.
        if (this.isFetching(old)) throw new KafkaError("DUPLICATE_VOTER");
      },
    ).catch((error) => {
      this.options.addresses.forget(old.id);
      throw error;
    });
    await this.make((voters) => Promise.resolve(withVoter(voters, voterEntry(member))), waits);
  }

  /** Removes a voter. Throws VOTER_NOT_FOUND, and REQUEST_TIMED_OUT as `add`. */
  remove(replica: ReplicaKey, limits: ChangeLimits): Promise<void> {
    return this.change(limits, (voters) => Promise.resolve(withoutVoter(voters, replica)));
  }

  /** Takes in where a voter is reached by now. Throws VOTER_NOT_FOUND, and REQUEST_TIMED_OUT as `add`. */
  update(member: MemberDescription, limits: ChangeLimits): Promise<void> {
    this.requireEndpoint(member);
    return this.change(
      limits,
      (voters) => Promise.resolve(withUpdated(voters, voterEntry(member))),
    );
  }

  /** Has the log say who votes, where the configuration did (kraft.version 1). */
  async makeDynamic(limits: ChangeLimits): Promise<void> {
    if (this.options.log.history.latest.kraftVersion > 0) return;
    await this.change(limits, (voters) => Promise.resolve([...voters]));
  }

  /**
   * The fixed voters as the log is to name them; null while one of them has not followed this leader yet, since
   * its directory is not known.
   */
  fixedVoters(): VoterEntry[] | null {
    const { self, driver, addresses, peers, clock } = this.options;
    const known = driver.quorum.describe(clock.monotonic())?.voters ?? [];
    const entries = known.flatMap(({ replica, caughtUpMs }): VoterEntry[] => {
      if (replica.id === self.replica.id) return [voterEntry(self)];
      const address = addresses.of(replica.id);
      if (caughtUpMs < 0 || replica.directoryId === "" || address === undefined) return [];
      return [voterEntry({ replica, endpoints: [{ name: peers.listenerName, ...address }] })];
    });
    return entries.length === known.length && known.length > 0 ? entries : null;
  }

  /** Has these vote from now on. Returns the offset of the last record that says so. */
  append(voters: VoterEntry[]): number {
    const { log, driver, clock } = this.options;
    const lastOffset = log.appendVoters(voters, driver.quorum.epoch, clock.now());
    driver.step({ kind: "appended" });
    return lastOffset;
  }

  private requireEndpoint({ endpoints }: MemberDescription): void {
    const { addresses, peers: { listenerName } } = this.options;
    if (addresses.ofMembers(endpoints) !== undefined) return;
    const why = `The voter has to say where its listener ${listenerName} is`;
    throw new KafkaError("INVALID_REQUEST", why);
  }

  private change(
    limits: ChangeLimits,
    decide: (voters: readonly VoterEntry[]) => Promise<VoterEntry[]>,
  ): Promise<void> {
    return this.exclusively(limits, () => this.make(decide, limits.waits ?? true));
  }

  private async exclusively({ timeoutMs }: ChangeLimits, run: () => Promise<void>): Promise<void> {
    this.requirePossible();
    if (this.isBusy) throw new KafkaError("REQUEST_TIMED_OUT", "Another change is under way");
    this.isBusy = true;
    const work = run().finally(() => this.isBusy = false);
    await this.withinTime(timeoutMs, work);
  }

  private async make(
    decide: (voters: readonly VoterEntry[]) => Promise<VoterEntry[]>,
    waits: boolean,
    beforeAppend = () => {},
  ): Promise<void> {
    const { log, driver: { quorum } } = this.options;
    const { epoch } = quorum;
    const { endOffset } = log.history;
    const present = log.history.latest.voters ?? this.fixedVoters();
    if (present === null) throw late("Not all voters follow this leader yet");
    const next = await decide(present);
    await this.majorityAsks(next);
    // Deciding may have taken a while.
    this.requirePossible();
    const isOutdated = quorum.epoch !== epoch || log.history.endOffset !== endOffset;
    if (isOutdated) throw late("The quorum has changed meanwhile");
    beforeAppend();
    const lastOffset = this.append(next);
    if (!waits) return;
    await log.delivery.committed(lastOffset).catch(() => {
      throw late("The leader has changed; the quorum may have made the change or not");
    });
  }

  private requirePossible(): void {
    const { quorum } = this.options.driver;
    if (!quorum.isLeader) throw new KafkaError("NOT_LEADER_OR_FOLLOWER");
    const problem = quorum.voterChangeProblem;
    if (problem !== null) throw late(problem);
  }

  /**
   * The voters from now on have to commit the change themselves: without most of them the quorum is lost. So
   * these have to ask for more of the log first, as they do all the time.
   */
  private async majorityAsks(next: readonly VoterEntry[]): Promise<void> {
    const { peers, clock } = this.options;
    const sinceMs = clock.monotonic();
    const isDone = () =>
      next.filter((voter) => this.asksSince(keyOf(voter), sinceMs)).length * 2 > next.length;
    while (!isDone()) {
      if (clock.monotonic() - sinceMs > peers.fetchTimeoutMs) {
        throw late("Most of those who would vote then do not follow the leader");
      }
      await pause(clock, LOOK_MS);
    }
  }

  /** Whether a replica has asked for more of the log since a time; the leader has it. */
  private asksSince(replica: ReplicaKey, sinceMs: number): boolean {
    const { self, driver: { quorum }, clock } = this.options;
    if (isSameReplica(replica, self.replica)) return true;
    const { voters = [], observers = [] } = quorum.describe(clock.monotonic()) ?? {};
    const known = [...voters, ...observers].find((each) => isSameReplica(each.replica, replica));
    return known !== undefined && known.caughtUpMs >= 0 && known.lastFetchMs >= sinceMs;
  }

  /** A new voter must not hold the quorum up: it has what there is, and others reach it. */
  private async requireReady({ replica, endpoints }: MemberDescription): Promise<void> {
    const { addresses, peers, clock } = this.options;
    const isFollowing = this.asksSince(replica, clock.monotonic() - peers.fetchTimeoutMs);
    if (!isFollowing) throw late("The new voter has not caught up with the leader");
    addresses.note(replica.id, addresses.ofMembers(endpoints)!);
    const asked = { clientSoftwareName: "takhin", clientSoftwareVersion: "1" };
    await peers.transport.ask(replica.id, ApiVersions, asked).catch((error) => {
      throw late(`The new voter cannot be reached: ${(error as Error).message}`);
    });
  }

  private async withinTime(timeoutMs: number, work: Promise<void>): Promise<void> {
    const { promise, reject } = Promise.withResolvers<never>();
    const timer = this.options.clock.schedule(
      timeoutMs,
      () => reject(late(`The change is not committed within ${timeoutMs} ms`)),
    );
    try {
      await Promise.race([work, promise]);
    } finally {
      timer.cancel();
    }
  }
}

function late(why: string): KafkaError {
  return new KafkaError("REQUEST_TIMED_OUT", why);
}
