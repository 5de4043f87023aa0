/** Who is at the other end of a connection, and what it waits for. */
import type { Clock } from "../../lib/async/clock.ts";
import { Deadline } from "../../lib/async/deadline.ts";
import type { ListenerRole } from "../../protocol/schema/schema.ts";
import type { ClientSensors } from "../../quota/quota_managers.ts";
import type { Rights } from "../../security/authorizer.ts";
import { ANONYMOUS, type Principal } from "../../security/principal.ts";
import { ClientActivity } from "./client_activity.ts";
import type { PendingAuthentication } from "./unauthenticated.ts";

/** Something that a client waits for, no longer than until its deadline. */
export interface Awaited {
  /** The time is over, or the client is gone: it closed the connection, or sends nothing more. */
  complete(): void;
  /** Whether it ends when the next request comes: that one says something that is not to wait. */
  readonly yieldsToNext?: boolean;
}

/** A client library and its version, as it names itself. */
export interface ClientSoftware {
  readonly name: string;
  readonly version: string;
}

export class Client {
  /**
   * An object and no closure: V8 lets every closure that is put here outlive its use, with all that
   * hangs on it, until the next full garbage collection.
   */
  private awaited: Awaited | null = null;
  /** When the client has waited long enough: one for all that it ever waits for. */
  private deadline: Deadline | null = null;
  /**
   * Set while records of this client wait to be appended (their transaction is being verified):
   * fulfils once they are, so that what comes after them does not get before them.
   */
  appending: Promise<void> | null = null;
  /**
   * Set while the current request is still being decoded or authorized in later event loop iterations. Its frame must
   * stay valid, and the next request must wait. Never rejects.
   */
  frameInUse: Promise<void> | null = null;
  /** Set during the TLS handshake and the first SASL exchange. */
  pendingAuthentication: PendingAuthentication | null = null;
  /** Whether the client has closed its side, or the connection is closed. */
  hasLeft = false;
  private identity = ANONYMOUS;
  /** It is the node itself that asks: it may do everything. */
  isNode = false;
  /** What the client may do; null until somebody asks, and where everybody may do everything. */
  rights: Rights | null = null;
  /** The largest request that is accepted now, in bytes, and the key that says so. */
  requestBytesMax = Infinity;
  requestBytesKey = "socket.request.max.bytes";
  /** What quotas know of the client, as it was looked up last. */
  sensors: ClientSensors | null = null;
  /** What the client calls itself in its requests. */
  clientId: string | null = null;
  /** What the client says it is (KIP-511); null until it does. */
  software: ClientSoftware | null = null;
  /**
   * Set by quotas: until then, on the monotonic clock, nothing is read from the client and no request
   * of it is begun. 0 where it is not throttled.
   */
  mutedUntilMs = 0;

  /** Null until it has written or read: most connections of a large node are idle. */
  activityIfAny: ClientActivity | null = null;

  /** Sends the responses that are in flight and closes the connection, after `graceMs` at the latest. */
  disconnect: ((reason: string, graceMs: number) => void) | null = null;

  /** Called once when it sends nothing more. */
  onLeft: (() => void) | null = null;

  constructor(
    readonly host: string,
    readonly port: number,
    /** The name of the listener that the client came to, and whom it is for. */
    readonly listener: string,
    readonly role: ListenerRole,
  ) {}

  /** A client for what this node asks itself, without a connection. */
  static ownNode(): Client {
    return new Client("127.0.0.1", 0, "in the process", "controller");
  }

  get isOwnNode(): boolean {
    return this.port === 0;
  }

  get activity(): ClientActivity {
    return this.activityIfAny ??= new ClientActivity();
  }

  /** Who the client is: what it has proved of itself, if anything. */
  get principal(): Principal {
    return this.identity;
  }

  /** The client has proved who it is. */
  identify(principal: Principal): void {
    this.identity = principal;
    this.rights = null;
    this.completeAuthentication();
  }

  /** Lifts the limits on unauthenticated connections. */
  completeAuthentication(): void {
    this.pendingAuthentication?.succeeded();
    this.pendingAuthentication = null;
  }

  /** Has the client wait for something, no longer than `waitMsMax` milliseconds. */
  waitFor(awaited: Awaited, waitMsMax: number, clock: Clock): void {
    this.awaited = awaited;
    this.deadline ??= new Deadline(clock, () => this.awaited?.complete());
    this.deadline.set(waitMsMax);
  }

  /** What it waited for has come, or does not matter any more. */
  waitedEnough(): void {
    this.awaited = null;
    this.deadline?.clear();
  }

  /** Another request has come, and waits for the one that is being answered. */
  asksNext(): void {
    if (this.awaited?.yieldsToNext === true) this.awaited.complete();
  }

  /** It sends nothing more. */
  left(): void {
    this.hasLeft = true;
    this.awaited?.complete();
    this.onLeft?.();
    this.onLeft = null;
    this.deadline?.end();
  }
}
