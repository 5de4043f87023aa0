/**
 * A client in the classic group model. Like a consumer, it tracks its member ID and generation, and
 * computes the assignment if it is the leader.
 */
import { ErrorCode, type ErrorName, errorName } from "../../../../protocol/errors.ts";
import type { JoinGroupResponse } from "../../../../protocol/messages/11_join_group.ts";
import type { SyncGroupResponse } from "../../../../protocol/messages/14_sync_group.ts";
import { text } from "./test_classic_groups.ts";

/** The units of work to assign. Each has one owner per generation. */
export const TOKENS = ["0", "1", "2", "3", "4", "5"] as const;

export interface ClientTraits {
  readonly instanceId: string | null;
  /** The JoinGroup version. */
  readonly version: number;
  readonly protocols: readonly string[];
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  /** Whether the client keeps sending heartbeats but ignores REBALANCE_IN_PROGRESS. */
  readonly isLazy: boolean;
}

/** A request, with the client incarnation that sent it and the number of responses it received. */
export interface TrackedRequest {
  readonly kind: "join" | "sync";
  readonly client: ModelClient;
  readonly incarnation: number;
  responseCount: number;
  /** Whether the connection was lost, so that no response is expected. */
  isAbandoned: boolean;
}

/** Errors after which a client keeps its member ID and retries. */
const RETRIABLE_ERRORS: ReadonlySet<ErrorName> = new Set([
  "REBALANCE_IN_PROGRESS",
  "NOT_COORDINATOR",
  "COORDINATOR_NOT_AVAILABLE",
  "UNKNOWN_SERVER_ERROR",
]);

export class ModelClient {
  isAlive = true;
  /** Incremented each time the client restarts and loses its state. */
  incarnation = 0;
  memberId = "";
  generation = -1;
  /** The members to assign tokens to, or null if this client is not the leader. */
  followers: readonly string[] | null = null;
  /** The assigned tokens, or null if the client must still join or sync. */
  tokens: readonly string[] | null = null;
  /** The time of the last successful heartbeat, or null if one has failed since. */
  lastHeartbeatMs: number | null = null;
  waiting: TrackedRequest | null = null;
  metadata = 0;
  isLazy: boolean;

  constructor(readonly name: string, readonly traits: ClientTraits) {
    this.isLazy = traits.isLazy;
  }

  /** The instance ID of a static member, otherwise the current member ID. */
  get identity(): string {
    return this.traits.instanceId ?? this.memberId;
  }

  get isMember(): boolean {
    return this.generation >= 0;
  }

  restart(): void {
    this.incarnation++;
    this.isAlive = true;
    this.waiting = null;
    this.resetMemberId();
  }

  /** Makes the client join as a new member. */
  resetMemberId(): void {
    this.memberId = "";
    this.rejoin();
  }

  /** Makes the client rejoin with its current member ID. */
  rejoin(): void {
    this.generation = -1;
    this.followers = null;
    this.tokens = null;
    this.lastHeartbeatMs = null;
  }

  /** Computes the assignment of each member. */
  computeAssignment(): Record<string, string> {
    const { followers } = this;
    if (followers === null || followers.length === 0) return {};
    return Object.fromEntries(
      followers.map((memberId, i) => [
        memberId,
        TOKENS.filter((_, token) => token % followers.length === i).join(","),
      ]),
    );
  }

  joined(response: JoinGroupResponse): void {
    const { errorCode, memberId = "", members = [] } = response;
    if (errorCode === ErrorCode.MEMBER_ID_REQUIRED) {
      this.memberId = memberId;
      return;
    }
    if (errorCode !== ErrorCode.NONE) return this.onError(errorName(errorCode!));
    this.rejoin();
    this.memberId = memberId;
    this.generation = response.generationId!;
    const isLeader = response.leader === memberId && !response.skipAssignment;
    this.followers = isLeader ? members.map((member) => member.memberId!) : null;
  }

  synced({ errorCode, assignment }: SyncGroupResponse): void {
    if (errorCode !== ErrorCode.NONE) return this.onError(errorName(errorCode!));
    this.tokens = text(assignment).split(",").filter((token) => token !== "");
  }

  /** Updates the client's state after an error response. */
  onError(error: ErrorName): void {
    if (error === "FENCED_INSTANCE_ID") this.isAlive = false;
    if (RETRIABLE_ERRORS.has(error) || error === "ILLEGAL_GENERATION") this.rejoin();
    else this.resetMemberId();
  }
}
