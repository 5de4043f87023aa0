/**
 * The state of the client on one connection: its identity, its limits and its delayed operation.
 */
import type { Clock } from "../../lib/async/clock.ts";
import { Deadline } from "../../lib/async/deadline.ts";
import type { ListenerRole } from "../../protocol/schema/schema.ts";
import type { ClientSensors } from "../../quota/quota_managers.ts";
import type { ClientPermissions } from "../../security/authorizer.ts";
import { ANONYMOUS, type Principal } from "../../security/principal.ts";
import { ClientActivity } from "./client_activity.ts";
import type { PendingAuthentication } from "./unauthenticated.ts";

/** An operation that a client waits for until a deadline, such as a long-polling fetch. */
export interface DelayedOperation {
  /** Called when the deadline expires, or when the client disconnects or closes its side. */
  complete(): void;
  /**
   * Whether it completes as soon as the next request arrives, because that request must not be
   * delayed.
   */
  readonly yieldsToNext?: boolean;
}

/** A period in which a client's requests are not read, because it writes to a slow disk. */
export interface Pause {
  readonly ended: Promise<void>;
  /** Ends the pause early. */
  end(): void;
}

/** The name and version that a client library reports. */
export interface ClientSoftware {
  readonly name: string;
  readonly version: string;
}

/** Takhin's clients report this name, or one that starts with it. */
export const TAKHIN_SOFTWARE: ClientSoftware = { name: "takhin", version: "1" };

export class Client {
  /**
   * An object rather than a closure, because V8 would retain each closure stored here, and
   * everything that it references, until the next full garbage collection.
   */
  private delayedOperation: DelayedOperation | null = null;
  /** Times out `delayedOperation`. One instance is reused for all operations. */
  private deadline: Deadline | null = null;
  /**
   * Set while this client's records wait for their append, so that later records cannot overtake
   * them. Resolves with null, or with the error that closes the connection.
   */
  appending: Promise<Error | null> | null = null;
  /**
   * Set while the current request is still being decoded or authorized in later event loop iterations. Its frame must
   * stay valid, and the next request must wait. Never rejects.
   */
  frameInUse: Promise<void> | null = null;
  /** Set by a Produce request before its handler releases the frame. */
  pause: Pause | null = null;
  /** Set during the TLS handshake and the first SASL exchange. */
  pendingAuthentication: PendingAuthentication | null = null;
  /** Whether a request has arrived and waits for the current one. */
  hasQueuedRequest = false;
  /** Whether the client has closed its side, or the connection is closed. */
  isDisconnected = false;
  private identity = ANONYMOUS;
  /** Whether the client is this node itself, which bypasses authorization. */
  isNode = false;
  /** Whether the client is a Connect task of this node. */
  isConnector = false;
  /**
   * The client's cached permissions. Null until the first check, or if authorization is disabled.
   */
  permissions: ClientPermissions | null = null;
  /** The current maximum request size, and the config key that sets it. */
  requestBytesMax = Infinity;
  requestBytesKey = "socket.request.max.bytes";
  /** The client's quota sensors, cached from the last lookup. */
  sensors: ClientSensors | null = null;
  /** The client ID from the request header. */
  clientId: string | null = null;
  /** Null until the client reports its software (KIP-511). */
  software: ClientSoftware | null = null;
  /**
   * Set by quotas. Until this time on the monotonic clock, the connection is not read and no
   * request is started. 0 if the client is not throttled.
   */
  mutedUntilMs = 0;
  /** Since this time on the monotonic clock, quotas have emptied every Fetch response. Null if the last one was sent. */
  fetchesThrottledSinceMs: number | null = null;

  /**
   * Null until the client produces or fetches, because most connections of a large node are idle.
   */
  activityIfAny: ClientActivity | null = null;

  /** Sends the in-flight responses and closes the connection, after `graceMs` at the latest. */
  disconnect: ((reason: string, graceMs: number) => void) | null = null;

  /** Called once when the client closes its side or the connection closes. */
  onDisconnected: (() => void) | null = null;

  /** The share sessions that this connection has opened, which end with it. Null if there never was one. */
  shareSessions: Set<{ close(): void }> | null = null;

  /** Whether a `Connection` serves this client, and so sends each Fetch response before it starts the next request. */
  hasConnection = false;

  /** The positions of a consumer without a fetch session, which end with the connection. */
  fetchCursors: { close(): void } | null = null;
  /** The number of such fetches since the last one that kept its cursors. */
  fetchesWithoutCursors = 0;

  constructor(
    readonly host: string,
    readonly port: number,
    /** The name and role of the listener that accepted the connection. */
    readonly listener: string,
    readonly role: ListenerRole,
  ) {}

  /** Creates a client for in-process requests, which have no connection. */
  static inProcess(): Client {
    return new Client("127.0.0.1", 0, "in the process", "controller");
  }

  get isInProcess(): boolean {
    return this.port === 0;
  }

  /** Whether the client is one of Takhin's libraries, commands or services, of any release. */
  get isTakhin(): boolean {
    return this.software?.name.startsWith(TAKHIN_SOFTWARE.name) ?? false;
  }

  get activity(): ClientActivity {
    return this.activityIfAny ??= new ClientActivity();
  }

  /** The authenticated principal, or `ANONYMOUS`. */
  get principal(): Principal {
    return this.identity;
  }

  /** Records a successful authentication. */
  identify(principal: Principal): void {
    this.identity = principal;
    this.permissions = null;
    this.completeAuthentication();
  }

  /** Lifts the limits on unauthenticated connections. */
  completeAuthentication(): void {
    this.pendingAuthentication?.succeeded();
    this.pendingAuthentication = null;
  }

  /** Registers a delayed operation, which is completed after `waitMsMax` at the latest. */
  waitFor(delayedOperation: DelayedOperation, waitMsMax: number, clock: Clock): void {
    this.delayedOperation = delayedOperation;
    this.deadline ??= new Deadline(clock, () => this.delayedOperation?.complete());
    this.deadline.set(waitMsMax);
  }

  /** Unregisters the delayed operation once it has completed or is no longer needed. */
  stopWaiting(): void {
    this.delayedOperation = null;
    this.deadline?.clear();
  }

  /** Called when a request has arrived and is queued behind the current one. */
  onRequestQueued(): void {
    this.hasQueuedRequest = true;
    if (this.delayedOperation?.yieldsToNext === true) this.delayedOperation.complete();
  }

  /** Called when the client will send no more requests. */
  markDisconnected(): void {
    this.isDisconnected = true;
    this.pause?.end();
    this.delayedOperation?.complete();
    this.onDisconnected?.();
    this.onDisconnected = null;
    this.fetchCursors?.close();
    this.shareSessions?.forEach((session) => session.close());
    this.deadline?.cancel();
  }
}
