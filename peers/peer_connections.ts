/**
 * Connections to the other nodes of a cluster, opened on demand. The caller supplies the function
 * that connects, including any TLS and authentication.
 */
import { awaitWithTimeout, type Clock } from "../lib/async/clock.ts";
import { messageOf } from "../lib/error_message.ts";
import { EncodeError } from "../protocol/codec/writer.ts";
import { KafkaError } from "../protocol/errors.ts";
import { Fetch } from "../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../protocol/messages/02_list_offsets.ts";
import { ApiVersions } from "../protocol/messages/18_api_versions.ts";
import { AddPartitionsToTxn } from "../protocol/messages/24_add_partitions_to_txn.ts";
import { WriteTxnMarkers } from "../protocol/messages/27_write_txn_markers.ts";
import { DescribeConfigs } from "../protocol/messages/32_describe_configs.ts";
import { AlterPartition } from "../protocol/messages/56_alter_partition.ts";
import { Envelope } from "../protocol/messages/58_envelope.ts";
import { BrokerHeartbeat } from "../protocol/messages/63_broker_heartbeat.ts";
import { InitializeShareGroupState } from "../protocol/messages/83_initialize_share_group_state.ts";
import { ReadShareGroupState } from "../protocol/messages/84_read_share_group_state.ts";
import { WriteShareGroupState } from "../protocol/messages/85_write_share_group_state.ts";
import { DeleteShareGroupState } from "../protocol/messages/86_delete_share_group_state.ts";
import { ReadShareGroupStateSummary } from "../protocol/messages/87_read_share_group_state_summary.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../protocol/schema/schema.ts";
import { parseVersions } from "../protocol/schema/versions.ts";
import { ReadTimeoutError } from "./connection.ts";
import type { ListenerHealth } from "./peer_health.ts";
import { PeerUnreachableError } from "./peer_unreachable_error.ts";
import { DescribeTransactions } from "../protocol/messages/65_describe_transactions.ts";
import { ListTransactions } from "../protocol/messages/66_list_transactions.ts";

/** The reconnect backoff after a failed connection attempt, in milliseconds. */
const BACKOFF_MS = 50;

/** Earlier releases and Kafka 3.9 reject a later version. */
const API_VERSIONS_VERSION = 4;

/** Without these fields, the other node counts a probe as a failed request. */
const SOFTWARE = { clientSoftwareName: "takhin", clientSoftwareVersion: "1" };

/**
 * A node handles the requests of a connection one at a time. APIs that can block, on a long poll, a disk
 * or lagging replicas, get a dedicated connection to avoid head-of-line blocking.
 */
const DEDICATED_APIS: ReadonlySet<number> = new Set(
  [
    Fetch,
    AddPartitionsToTxn,
    WriteTxnMarkers,
    ListTransactions,
    DescribeTransactions,
    DescribeConfigs,
    Envelope,
    BrokerHeartbeat,
    InitializeShareGroupState,
    ReadShareGroupState,
    WriteShareGroupState,
    DeleteShareGroupState,
    ReadShareGroupStateSummary,
  ].map(({ key }) => key),
);

/** Above the keys in `DEDICATED_APIS`, none of which is 0. */
const LINKS_PER_NODE = 128;

const linkKey = (nodeId: number, apiKey: number): number =>
  nodeId * LINKS_PER_NODE + (DEDICATED_APIS.has(apiKey) ? apiKey : 0);

/**
 * APIs that get a read timeout: a healthy node responds to them quickly, and they are safe to
 * retry. That matters because a request on an abandoned connection may still arrive, even after
 * requests on the new one. Other requests wait for as long as the connection stays open.
 */
const FAIL_FAST_APIS: ReadonlySet<number> = new Set(
  [
    Fetch,
    ListOffsets,
    ApiVersions,
    AddPartitionsToTxn,
    AlterPartition,
    BrokerHeartbeat,
    ReadShareGroupState,
    WriteShareGroupState,
    ReadShareGroupStateSummary,
  ].map(({ key }) => key),
);

/** If the connection fails, all of its pending requests fail immediately. */
export interface PeerConnection {
  readonly isClosed: boolean;
  /** Whether a new request would wait behind one that is late. */
  readonly isBacklogged?: boolean;
  request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    readTimeoutMs?: number,
  ): Promise<Decoded<Message<S>>>;
  close(): void;
}

export interface PeerConnectionsOptions {
  /** Connects to a node by ID. Rejects if the connection is refused or times out. */
  readonly connect: (nodeId: number) => Promise<PeerConnection>;
  readonly clock: Clock;
  /**
   * The initial read timeout for the APIs in `FAIL_FAST_APIS`, in milliseconds. After a network
   * partition heals, TCP's retransmission backoff can last as long as the partition did, whereas a
   * new connection succeeds immediately.
   */
  readonly readTimeoutMs?: () => number;
  /** How long a request waits for its connection. The attempt continues, for the benefit of later requests. */
  readonly connectWaitMs?: (apiKey: number) => number | undefined;
  /** A pending attempt is replaced if this value changes. */
  readonly addressOf?: (nodeId: number) => string | undefined;
  /** Returns the record for the outcomes of requests. */
  readonly healthOf?: (nodeId: number) => ListenerHealth | undefined;
}

/** One shared or dedicated connection to a node, either open or connecting. */
interface Link {
  readonly nodeId: number;
  readonly opening: Promise<PeerConnection>;
  /** Rejects `opening` unless it has settled. */
  readonly abort: (reason: Error) => void;
  /** The node's address when the attempt started, if known. */
  readonly address: string | undefined;
  connection: PeerConnection | null;
  /** The node's latest version by API key, or null until the first request has queried them. */
  versions: ReadonlyMap<number, number> | null;
  negotiation: Promise<void> | null;
  /** After a failed connection attempt, the earliest time of the next one. */
  retryMs: number;
  /** Doubles after each read timeout, because the node may only be slow. */
  readTimeoutMs: number;
}

export class PeerConnections {
  private readonly links = new Map<number, Link>();
  private isClosed = false;

  constructor(private readonly options: PeerConnectionsOptions) {}

  /**
   * Sends a request with the latest version that both nodes support. Rejects with UNSUPPORTED_VERSION
   * if that version lacks a field that is set, with `PeerUnreachableError` if the connection fails or
   * cannot be opened, and otherwise with the connection's error. If `failFast` is set, the read
   * timeout applies, extended by `graceMs`.
   */
  async request<Q extends Fields, S extends Fields>(
    to: number,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    failFast = FAIL_FAST_APIS.has(api.key),
    graceMs = 0,
  ): Promise<Decoded<Message<S>>> {
    const link = this.linkTo(to, api);
    const { clock, healthOf } = this.options;
    const connection = link.connection ?? await this.connectionOf(link, api).catch((error) => {
      healthOf?.(to)?.onRequestFailed();
      throw unreachable(to, error);
    });
    const startMs = clock.monotonic();
    const isProbe = api.key === ApiVersions.key;
    const readTimeoutMs = failFast ? link.readTimeoutMs : Infinity;
    const latest = parseVersions(api.request.versions).max;
    let version = latest;
    try {
      if (!isProbe && link.versions === null) {
        await (link.negotiation ??= negotiate(link, connection));
      }
      version = isProbe
        ? API_VERSIONS_VERSION
        : Math.min(latest, link.versions!.get(api.key) ?? latest);
      const request = isProbe ? { ...SOFTWARE, ...body } : body;
      const response = await connection.request(api, version, request, readTimeoutMs + graceMs);
      const elapsedMs = clock.monotonic() - startMs;
      // A node that is always slow keeps its longer timeout, or every other request would reconnect.
      const neededMs = Math.min(link.readTimeoutMs, 2 * elapsedMs);
      link.readTimeoutMs = Math.max(this.initialReadTimeoutMs, neededMs);
      healthOf?.(to)?.onResponse(elapsedMs);
      return response;
    } catch (error) {
      if (failFast && error instanceof ReadTimeoutError) link.readTimeoutMs = 2 * readTimeoutMs;
      if (error instanceof EncodeError && version < latest) {
        throw new KafkaError("UNSUPPORTED_VERSION", `node ${to} is too old: ${error.message}`);
      }
      if (!connection.isClosed) throw error;
      healthOf?.(to)?.onFailure(error as Error);
      healthOf?.(to)?.onRequestFailed();
      throw unreachable(to, error);
    }
  }

  /** Returns the node's latest version of each API, if the connection for `api` has negotiated them. */
  versionsOf(id: number, { key }: Api): ReadonlyMap<number, number> | null {
    return this.links.get(linkKey(id, key))?.versions ?? null;
  }

  private connectionOf({ opening }: Link, { key }: Api): Promise<PeerConnection> {
    const waitMs = this.options.connectWaitMs?.(key);
    if (waitMs === undefined) return opening;
    return awaitWithTimeout(this.options.clock, waitMs, opening).then((opened) =>
      opened ?? Promise.reject(new Error(`still connecting after ${waitMs} ms`))
    );
  }

  private get initialReadTimeoutMs(): number {
    return this.options.readTimeoutMs?.() ?? Infinity;
  }

  private linkTo(to: number, { key }: Api): Link {
    if (this.isClosed) throw new PeerUnreachableError("this node is shutting down");
    const existing = this.links.get(linkKey(to, key));
    if (existing?.connection === null && existing.address !== this.options.addressOf?.(to)) {
      existing.abort(new Error("the node's address changed while connecting"));
    }
    const isUsable = existing !== undefined &&
      (existing.connection === null
        ? this.options.clock.monotonic() < existing.retryMs
        : !existing.connection.isClosed);
    if (isUsable) return existing;
    const link = this.open(to, existing?.readTimeoutMs ?? this.initialReadTimeoutMs);
    this.links.set(linkKey(to, key), link);
    return link;
  }

  private open(to: number, readTimeoutMs: number): Link {
    const { connect, clock } = this.options;
    const { promise: opening, resolve, reject } = Promise.withResolvers<PeerConnection>();
    const abort = (reason: Error) => {
      if (link.retryMs === Infinity) link.retryMs = clock.monotonic() + BACKOFF_MS;
      reject(reason);
    };
    const link: Link = {
      nodeId: to,
      opening,
      abort,
      address: this.options.addressOf?.(to),
      readTimeoutMs,
      connection: null,
      versions: null,
      negotiation: null,
      retryMs: Infinity,
    };
    connect(to).then((connection) => {
      const isAborted = link.retryMs !== Infinity;
      if (!isAborted) link.connection = connection;
      if (isAborted || this.isClosed) connection.close();
      resolve(connection);
    }, abort);
    return link;
  }

  /**
   * Closes the connections to dead nodes. Otherwise a hung node would block every pending request
   * to it.
   */
  disconnect(isDead: (nodeId: number) => boolean): void {
    for (const { nodeId, connection, abort } of this.links.values()) {
      if (!isDead(nodeId)) continue;
      if (connection === null) abort(new Error("the node was fenced while connecting"));
      else connection.close();
    }
  }

  close(): void {
    this.isClosed = true;
    for (const { connection } of this.links.values()) connection?.close();
  }
}

/** Kafka closes the connection if it receives a version that it lacks. A new connection may reach another release. */
async function negotiate(link: Link, connection: PeerConnection): Promise<void> {
  // Requests with a read timeout may wait for this one, whichever request has started it.
  const timeoutMs = link.readTimeoutMs;
  try {
    const response = await connection.request(
      ApiVersions,
      API_VERSIONS_VERSION,
      SOFTWARE,
      timeoutMs,
    );
    // An error response lists no other API, so requests then use their latest version.
    link.versions = new Map(response.apiKeys.map(({ apiKey, maxVersion }) => [apiKey, maxVersion]));
  } catch (error) {
    if (error instanceof ReadTimeoutError) link.readTimeoutMs = 2 * timeoutMs;
    throw error;
  } finally {
    link.negotiation = null;
  }
}

function unreachable(nodeId: number, error: unknown): PeerUnreachableError {
  const reason = messageOf(error);
  return new PeerUnreachableError(`node ${nodeId} cannot be reached: ${reason}`);
}
