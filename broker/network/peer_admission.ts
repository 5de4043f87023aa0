/**
 * Lets the other nodes connect while clients use all connections.
 *
 * By default, nodes and clients share a listener and may share an address, so only a request can
 * identify a node. A listener that nodes use therefore never stops accepting. A connection beyond
 * the limits is provisional until its first authenticated request, and is then admitted or closed.
 */
import { type Clock, sleep } from "../../lib/async/clock.ts";
import { sumOf } from "../../lib/collections/sum.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { Envelope } from "../../protocol/messages/58_envelope.ts";
import type { Client } from "./client.ts";
import { CloseConnectionError, type Connection } from "./connection.ts";
import type { ConnectionLimits } from "./connection_limits.ts";
import { hasSasl, hasTls } from "../../config/security/protocols.ts";
import type { ListenerSpec } from "./listeners.ts";
import { UnauthenticatedConnections } from "./unauthenticated.ts";

/** The share of the connection descriptors for each listener's provisional connections. */
const PROVISIONAL_SHARE = { broker: 1 / 8, controller: 1 / 32 };
const PROVISIONAL_MIN = 2;
const PROVISIONAL_MAX = 1024;

/** A provisional connection has at least this long to send a request before a newer one replaces it. */
const GRACE_MS = 100;
const HANDSHAKE_GRACE_MS = 500;
const RETRY_MS = 10;

/** A provisional connection that has sent no request by then is treated as a client. */
const PROVISIONAL_MS_MAX = 10_000;

/** The descriptors reserved for the connections to one node, and as many for those from it. */
const RESERVED_PER_PEER = 16;
const RESERVED_SHARE_MAX = 1 / 8;

/** Further connections with a node's client ID count as clients. */
export const CONNECTIONS_PER_PEER_MAX = 64;
/** HTTP clients cause forwarded requests, which must leave connections for replication. */
const FORWARDING_CONNECTIONS_MAX = 32;

const CLIENT_ID_OFFSET = 10;
const NODE_CLIENT_ID_BYTES_MAX = 16;

/** The other nodes of the cluster. */
export interface PeerIdentity {
  readonly count: number;
  usesListener(spec: ListenerSpec): boolean;
  /** Whether an authenticated client that sends this client ID is a node. */
  isPeer(client: Client, clientId: string): boolean;
}

export const NO_PEERS: PeerIdentity = { count: 0, usesListener: () => false, isPeer: () => false };

export interface PeerAdmissionOptions {
  readonly identity: PeerIdentity;
  readonly limits: ConnectionLimits;
  readonly listeners: () => readonly ListenerSpec[];
  readonly descriptors: number;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

/** Returns the client ID of a request, or an empty string if it cannot be a node's. */
export function shortClientId(request: Uint8Array): string {
  const length = request[CLIENT_ID_OFFSET - 2] << 8 | request[CLIENT_ID_OFFSET - 1];
  if (length > NODE_CLIENT_ID_BYTES_MAX) return "";
  return String.fromCharCode(...request.subarray(CLIENT_ID_OFFSET, CLIENT_ID_OFFSET + length));
}

export class PeerAdmission {
  /** When each provisional connection was opened, oldest first. */
  private readonly provisional = {
    broker: new Map<Connection, number>(),
    controller: new Map<Connection, number>(),
  };
  /** The connections that count toward the limits, including those without a request so far. */
  private readonly clients = new Set<Connection>();
  private readonly peerIds = new Map<Connection, string>();
  private readonly countByPeer = new Map<string, number>();
  /** Separate from that of the limits, because evicting a provisional connection frees no slot. */
  readonly unauthenticated: UnauthenticatedConnections;

  constructor(private readonly options: PeerAdmissionOptions) {
    const { descriptors, clock, logger } = options;
    this.unauthenticated = new UnauthenticatedConnections(descriptors, clock, logger);
  }

  /** The number of descriptors that clients may not use. */
  get reservedDescriptors(): number {
    const { identity, listeners, descriptors } = this.options;
    const provisional = sumOf(
      listeners().filter((spec) => identity.usesListener(spec)),
      (spec) => this.provisionalMax(spec),
    );
    const outgoing = Math.floor(
      Math.min(identity.count * RESERVED_PER_PEER, descriptors * RESERVED_SHARE_MAX),
    );
    return provisional + outgoing + Math.max(outgoing, this.peerIds.size);
  }

  private provisionalMax({ role }: ListenerSpec): number {
    const share = Math.floor(this.options.descriptors * PROVISIONAL_SHARE[role]);
    return Math.max(PROVISIONAL_MIN, Math.min(PROVISIONAL_MAX, share));
  }

  /** Whether a new connection from `host` must be provisional. */
  isProvisional(spec: ListenerSpec, host: string): boolean {
    const { identity, limits } = this.options;
    if (!identity.usesListener(spec)) return false;
    return limits.isFull || limits.rejectionReason(host) !== null ||
      (spec.role === "controller" && limits.unauthenticated.isFull);
  }

  /** Null if a provisional connection may be added. Otherwise, resolves when the caller should retry. */
  acquireSlot(spec: ListenerSpec): Promise<void> | null {
    const { clock } = this.options;
    const provisional = this.provisional[spec.role];
    if (provisional.size < this.provisionalMax(spec)) return null;
    const [[oldest, openedMs]] = provisional;
    const hasHandshake = hasTls(spec.securityProtocol) || hasSasl(spec.securityProtocol);
    const graceMs = hasHandshake ? HANDSHAKE_GRACE_MS : GRACE_MS;
    if (clock.monotonic() - openedMs < graceMs) return sleep(clock, RETRY_MS);
    this.reject(oldest);
    return null;
  }

  add(connection: Connection, isProvisional: boolean): void {
    const { clock, limits } = this.options;
    const { role, host } = connection.client;
    if (isProvisional) {
      this.provisional[role].set(connection, clock.monotonic());
    } else {
      this.clients.add(connection);
      limits.recordOpen(host);
    }
  }

  /** Stops counting a connection. Idempotent. */
  remove(connection: Connection): void {
    const { limits } = this.options;
    this.provisional[connection.client.role].delete(connection);
    if (this.clients.delete(connection)) limits.recordClose(connection.client.host);
    const id = this.peerIds.get(connection);
    if (id === undefined) return;
    this.peerIds.delete(connection);
    const count = this.countByPeer.get(id)! - 1;
    if (count > 0) this.countByPeer.set(id, count);
    else this.countByPeer.delete(id);
  }

  /** Handles a connection's first authenticated request. Throws if the connection is rejected. */
  classify(connection: Connection, request: Uint8Array): void {
    const { client } = connection;
    const id = shortClientId(request);
    const count = this.countByPeer.get(id) ?? 0;
    const isForwarding = client.role === "broker" &&
      (request[0] << 8 | request[1]) === Envelope.key;
    const countMax = isForwarding ? FORWARDING_CONNECTIONS_MAX : CONNECTIONS_PER_PEER_MAX;
    const { identity, limits, descriptors } = this.options;
    // Clients keep a share of the descriptors, however many nodes connect.
    const hasCapacity = count < countMax && this.peerIds.size < descriptors / 2;
    if (!connection.isClosed && hasCapacity && identity.isPeer(client, id)) {
      this.remove(connection);
      this.peerIds.set(connection, id);
      this.countByPeer.set(id, count + 1);
      if (limits.freeDescriptors < 0) this.closeIdlestClient();
    } else if (this.provisional[client.role].has(connection) && !this.admitClient(connection)) {
      throw new CloseConnectionError("connection limit reached");
    }
  }

  /** Makes a provisional connection count toward the limits, or closes it and returns false. */
  private admitClient(connection: Connection): boolean {
    const { limits } = this.options;
    const { host, pendingAuthentication } = connection.client;
    const isAllowed = pendingAuthentication === null && limits.rejectionReason(host) === null &&
      (!limits.isFull || limits.unauthenticated.evictOldest());
    this.remove(connection);
    if (isAllowed) this.add(connection, false);
    else this.reject(connection);
    return isAllowed;
  }

  private reject(connection: Connection): void {
    const { limits, logger } = this.options;
    const { host, listener } = connection.client;
    const reason = limits.rejectionReason(host);
    if (reason !== null) logger.info("connection rejected", { reason, client: host, listener });
    else if (limits.isFull) limits.warnFull();
    this.remove(connection);
    connection.close();
  }

  /** The reserve is too small if the cluster has grown since the clients connected. */
  private closeIdlestClient(): void {
    if (this.clients.size === 0) return;
    const nowMs = this.options.clock.monotonic();
    const idlest = this.clients.values()
      .reduce((a, b) => b.idleSince(nowMs) < a.idleSince(nowMs) ? b : a);
    this.remove(idlest);
    idlest.closeWithReason("another node needs its file descriptor; raise the limit (ulimit -n)");
  }

  /** Must be called periodically. */
  closeExpired(): void {
    const nowMs = this.options.clock.monotonic();
    for (const provisional of Object.values(this.provisional)) {
      for (const [connection, openedMs] of provisional) {
        if (nowMs - openedMs >= PROVISIONAL_MS_MAX) this.admitClient(connection);
      }
    }
  }
}
