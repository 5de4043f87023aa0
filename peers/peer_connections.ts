/**
 * Connections to the other nodes of a cluster, opened when there is something to say. How one is opened, with
 * TLS and login where they are asked for, is a parameter.
 */
import type { Clock } from "../lib/async/clock.ts";
import { Fetch } from "../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../protocol/messages/02_list_offsets.ts";
import { ApiVersions } from "../protocol/messages/18_api_versions.ts";
import { AddPartitionsToTxn } from "../protocol/messages/24_add_partitions_to_txn.ts";
import { WriteTxnMarkers } from "../protocol/messages/27_write_txn_markers.ts";
import { AlterPartition } from "../protocol/messages/56_alter_partition.ts";
import { Envelope } from "../protocol/messages/58_envelope.ts";
import { BrokerHeartbeat } from "../protocol/messages/63_broker_heartbeat.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../protocol/schema/schema.ts";
import { parseVersions } from "../protocol/schema/versions.ts";
import { SilenceError } from "./connection.ts";
import { PeerGoneError } from "./peer_gone.ts";

/** How long a node is left alone that could not be reached, in milliseconds. */
const BACKOFF_MS = 50;

/**
 * A node answers one request of a connection after the other. What may be held there, by a fetch without new
 * records or by replicas that lag, has a connection of its own, and nothing else waits for it.
 */
const APART: ReadonlyMap<number, string> = new Map(
  [Fetch, AddPartitionsToTxn, WriteTxnMarkers, Envelope, BrokerHeartbeat].map((
    { key, name },
  ) => [key, name]),
);

/**
 * What a node that lives answers soon, and may be asked twice: what was sent before a connection is given up may
 * still arrive, after all that comes by the next one. Anything else is waited for as long as the connection stands.
 */
const PROMPT: ReadonlySet<number> = new Set(
  [
    Fetch,
    ListOffsets,
    ApiVersions,
    AddPartitionsToTxn,
    AlterPartition,
    BrokerHeartbeat,
  ].map(({ key }) => key),
);

/** Fails as a whole: whoever waits for an answer learns of it at once. */
export interface PeerConnection {
  readonly isClosed: boolean;
  request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    silenceMsMax?: number,
  ): Promise<Decoded<Message<S>>>;
  close(): void;
}

export interface PeerConnectionsOptions {
  /** Opens a connection to a node, by its id; rejects where nobody is there, or nobody answers in time. */
  readonly connect: (nodeId: number) => Promise<PeerConnection>;
  readonly clock: Clock;
  /**
   * How long a node may be silent that is asked what it could answer soon, in milliseconds. After a cut, TCP
   * tries a connection again after as long as the cut has taken, while a new one comes about at once.
   */
  readonly silenceMsMax?: () => number;
}

/** The only connection of its kind to a node, while it is open or being opened. */
interface Link {
  readonly nodeId: number;
  readonly opening: Promise<PeerConnection>;
  /** Rejects `opening` unless it has settled. */
  readonly abort: (reason: Error) => void;
  connection: PeerConnection | null;
  /** When it may be tried again, if it could not be opened. */
  retryMs: number;
  /** How long the node may be silent: longer after each silence, as it may only be slow. */
  patienceMs: number;
}

export class PeerConnections {
  private readonly links = new Map<string, Link>();
  private isClosed = false;

  constructor(private readonly options: PeerConnectionsOptions) {}

  /**
   * Asks a node, in the newest version of the API. Rejects as the connection does, and with `PeerGoneError`
   * where that has broken or cannot be opened. Where it `isPrompt`, a silent node is given up.
   */
  async ask<Q extends Fields, S extends Fields>(
    to: number,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    isPrompt = PROMPT.has(api.key),
  ): Promise<Decoded<Message<S>>> {
    const link = this.linkTo(to, api);
    const connection = await link.opening.catch((error) => {
      throw gone(to, error);
    });
    const { max: version } = parseVersions(api.request.versions);
    const patienceMs = isPrompt ? link.patienceMs : Infinity;
    try {
      const answer = await connection.request(api, version, body, patienceMs);
      link.patienceMs = this.leastPatienceMs;
      return answer;
    } catch (error) {
      if (isPrompt && error instanceof SilenceError) link.patienceMs = 2 * patienceMs;
      if (connection.isClosed) throw gone(to, error);
      throw error;
    }
  }

  private get leastPatienceMs(): number {
    return this.options.silenceMsMax?.() ?? Infinity;
  }

  private linkTo(to: number, { key }: Api): Link {
    if (this.isClosed) throw new PeerGoneError("this node closes its connections");
    const name = `${to} ${APART.get(key) ?? ""}`;
    const known = this.links.get(name);
    const isUsable = known !== undefined &&
      (known.connection === null
        ? this.options.clock.monotonic() < known.retryMs
        : !known.connection.isClosed);
    if (isUsable) return known;
    const link = this.open(to, known?.patienceMs ?? this.leastPatienceMs);
    this.links.set(name, link);
    return link;
  }

  private open(to: number, patienceMs: number): Link {
    const { connect, clock } = this.options;
    const { promise: opening, resolve, reject } = Promise.withResolvers<PeerConnection>();
    const abort = (reason: Error) => {
      if (link.retryMs === Infinity) link.retryMs = clock.monotonic() + BACKOFF_MS;
      reject(reason);
    };
    const link: Link = {
      ...{ nodeId: to, opening, abort, patienceMs },
      ...{ connection: null, retryMs: Infinity },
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
   * Breaks the connections to nodes from which no answer is expected any more: one that only hangs would keep
   * everybody waiting who has asked it.
   */
  leave(isGone: (nodeId: number) => boolean): void {
    for (const { nodeId, connection, abort } of this.links.values()) {
      if (!isGone(nodeId)) continue;
      if (connection === null) abort(new Error("it was fenced while connecting"));
      else connection.close();
    }
  }

  close(): void {
    this.isClosed = true;
    for (const { connection } of this.links.values()) connection?.close();
  }
}

function gone(nodeId: number, error: unknown): PeerGoneError {
  const why = error instanceof Error ? error.message : String(error);
  return new PeerGoneError(`node ${nodeId} cannot be reached: ${why}`);
}
