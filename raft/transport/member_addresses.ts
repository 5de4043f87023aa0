/** Where the members of a quorum are reached: as the log, the configuration and other members say. */
import { LRUCache } from "lru-cache";
import type { QuorumHistory } from "../log/voter_history.ts";

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** A listener for controllers, as others reach it. */
export interface Endpoint extends Address {
  readonly name: string;
}

export interface FixedVoter extends Address {
  readonly id: number;
}

/** The id that stands for the first of the controllers whose ids are not known; the others follow downwards. */
const FIRST_BOOTSTRAP_ID = -2;

/** Addresses the leader that other members report under this node's own id, which may be another process. */
export const SAME_ID_LEADER = -(2 ** 31);

export interface MemberAddressesOptions {
  readonly nodeId: number;
  /** Its own listeners for controllers. */
  readonly own: readonly Endpoint[];
  readonly voters: readonly FixedVoter[];
  readonly bootstrapServers: readonly Address[];
  /** The name of the listener that members use among themselves. */
  readonly listenerName: string;
  readonly history: QuorumHistory;
}

/** How many addresses are kept that nodes have told and the log does not say. */
const TOLD_MAX = 16;

export class MemberAddresses {
  /** By id, newer than what the log says up to `toldEnd`. */
  private readonly told = new LRUCache<number, Address>({ max: TOLD_MAX });
  private toldEnd = 0;

  constructor(private readonly options: MemberAddressesOptions) {}

  /** Stand for controllers that may know who leads, whoever they are. */
  get bootstrapIds(): number[] {
    return this.options.bootstrapServers.map((_, i) => FIRST_BOOTSTRAP_ID - i);
  }

  /** A node has said where another one is, or where it is itself. */
  note(id: number, { host, port }: Address): void {
    if (id < 0) return;
    this.forgetOld();
    this.told.set(id, { host, port });
  }

  /** Drops an address from `note` that turned out to be wrong. */
  forget(id: number): void {
    this.told.delete(id);
  }

  /** What the log says by now is newer. */
  private forgetOld(): void {
    const { endOffset } = this.options.history;
    if (endOffset !== this.toldEnd) this.told.clear();
    this.toldEnd = endOffset;
  }

  of(id: number): Address | undefined {
    const { nodeId, own, voters, bootstrapServers, history } = this.options;
    if (id === SAME_ID_LEADER) return this.told.peek(nodeId);
    if (id < 0) return bootstrapServers[FIRST_BOOTSTRAP_ID - id];
    if (id === nodeId) return this.ofMembers(own) ?? own.at(0);
    this.forgetOld();
    const listed = history.latest.voters?.find(({ voterId }) => voterId === id);
    return this.told.peek(id) ?? this.ofMembers(listed?.endpoints ?? []) ??
      voters.find((voter) => voter.id === id);
  }

  /** The one that members use among themselves. */
  ofMembers(endpoints: readonly Endpoint[]): Endpoint | undefined {
    return endpoints.find(({ name }) => name === this.options.listenerName);
  }
}
