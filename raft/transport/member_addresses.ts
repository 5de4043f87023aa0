/** Resolves the addresses of quorum members from the log, the configuration and peers' messages. */
import { LRUCache } from "lru-cache";
import type { VoterHistory } from "../log/voter_history.ts";

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** An advertised controller listener. */
export interface Endpoint extends Address {
  readonly name: string;
}

export interface StaticVoter extends Address {
  readonly id: number;
}

/** The placeholder id of the first bootstrap server. Further servers count downward from it. */
const FIRST_BOOTSTRAP_ID = -2;

/** Addresses the leader that other members report under this node's own id, which may be another process. */
export const SAME_ID_LEADER = -(2 ** 31);

export interface MemberAddressesOptions {
  readonly nodeId: number;
  /** This node's controller listeners. */
  readonly localEndpoints: readonly Endpoint[];
  readonly voters: readonly StaticVoter[];
  readonly bootstrapServers: readonly Address[];
  /** The listener that members use to connect to each other. */
  readonly listenerName: string;
  readonly history: VoterHistory;
}

/** The maximum number of cached addresses that were learned from peers. */
const LEARNED_MAX = 16;

export class MemberAddresses {
  /**
   * Addresses learned from peers, by id. They override the voter set that ends at
   * `learnedAtOffset`.
   */
  private readonly learned = new LRUCache<number, Address>({ max: LEARNED_MAX });
  private learnedAtOffset = 0;

  constructor(private readonly options: MemberAddressesOptions) {}

  /** The placeholder ids of the bootstrap servers, whose node ids are unknown. */
  get bootstrapIds(): number[] {
    return this.options.bootstrapServers.map((_, i) => FIRST_BOOTSTRAP_ID - i);
  }

  /** Caches an address that a peer reported. */
  learn(id: number, { host, port }: Address): void {
    if (id < 0) return;
    this.evictStale();
    this.learned.set(id, { host, port });
  }

  /** Drops an address from `learn` that turned out to be wrong. */
  evict(id: number): void {
    this.learned.delete(id);
  }

  /** A new voter set in the log supersedes the learned addresses. */
  private evictStale(): void {
    const { endOffset } = this.options.history;
    if (endOffset !== this.learnedAtOffset) this.learned.clear();
    this.learnedAtOffset = endOffset;
  }

  of(id: number): Address | undefined {
    const { nodeId, localEndpoints, voters, bootstrapServers, history } = this.options;
    if (id === SAME_ID_LEADER) return this.learned.peek(nodeId);
    if (id < 0) return bootstrapServers[FIRST_BOOTSTRAP_ID - id];
    if (id === nodeId) return this.peerEndpoint(localEndpoints) ?? localEndpoints.at(0);
    this.evictStale();
    const listed = history.latest.voters?.find(({ voterId }) => voterId === id);
    return this.learned.peek(id) ?? this.peerEndpoint(listed?.endpoints ?? []) ??
      voters.find((voter) => voter.id === id);
  }

  /** Returns the endpoint that members use to connect to each other. */
  peerEndpoint(endpoints: readonly Endpoint[]): Endpoint | undefined {
    return endpoints.find(({ name }) => name === this.options.listenerName);
  }
}
