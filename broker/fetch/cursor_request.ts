/** Decodes the fetch of a consumer without a session into its connection's cursors. */
import { decode } from "../../protocol/codec/codec.ts";
import type { Reader } from "../../protocol/codec/reader.ts";
import { FetchRequestHead, FetchRequestTail } from "../../protocol/fetch_parts.ts";
import type { FetchRequest } from "../../protocol/messages/01_fetch.ts";
import type { Decoded } from "../../protocol/schema/schema.ts";
import type { Services } from "../dispatch/services.ts";
import type { Client } from "../network/client.ts";
import { ConnectionCursors } from "./connection_cursors.ts";
import { isSessionless } from "./fetch_sessions.ts";

const CONSUMER_REPLICA_ID = -1;

/** After this many consecutive requests that could not keep their cursors, only one in as many builds them. */
const FAILURES_MAX = 16;

/** A request whose topics are decoded only on demand. It is valid until the connection's next request. */
export class CursorRequest implements FetchRequest {
  clusterId: string | null;
  replicaId: number;
  replicaState: FetchRequest["replicaState"];
  maxWaitMs: number;
  minBytes: number;
  maxBytes: number;
  isolationLevel: number;
  sessionId: number;
  sessionEpoch: number;
  forgottenTopicsData: FetchRequest["forgottenTopicsData"];
  rackId: string;

  constructor(
    head: Decoded<typeof FetchRequestHead>,
    readonly cursors: ConnectionCursors,
    tail: Decoded<typeof FetchRequestTail>,
  ) {
    this.clusterId = tail.clusterId;
    this.replicaId = head.replicaId;
    this.replicaState = tail.replicaState;
    this.maxWaitMs = head.maxWaitMs;
    this.minBytes = head.minBytes;
    this.maxBytes = head.maxBytes;
    this.isolationLevel = head.isolationLevel;
    this.sessionId = head.sessionId;
    this.sessionEpoch = head.sessionEpoch;
    this.forgottenTopicsData = tail.forgottenTopicsData;
    this.rackId = tail.rackId;
  }

  get topics(): FetchRequest["topics"] {
    return this.cursors.decodeRequest().topics;
  }
}

/** Returns null if the request cannot use cursors. See `ApiHandler.decode`. */
export function decodeWithCursors(
  reader: Reader,
  version: number,
  client: Client,
  { waitingFetches, image }: Services,
): CursorRequest | null {
  if (!client.hasConnection || client.role !== "broker" || client.isDisconnected) return null;
  const start = reader.pos;
  const head = decode(FetchRequestHead, version, reader);
  if (!isSessionless(head) || head.replicaId !== CONSUMER_REPLICA_ID) return null;
  // A negative limit applies only to the first partition that is read, so none may be skipped.
  if (head.maxBytes < 0) return null;
  const failures = client.fetchesWithoutCursors++;
  if (failures > FAILURES_MAX && failures % FAILURES_MAX !== 0) return null;
  let cursors = client.fetchCursors as ConnectionCursors | null;
  if (cursors === null || cursors.isClosed || cursors.isOversized || cursors.version !== version) {
    cursors?.close();
    client.fetchCursors = cursors = new ConnectionCursors(version, waitingFetches.cursorBudget);
  }
  let request: CursorRequest | null = null;
  try {
    if (!cursors.readTopics(reader, start, image)) return null;
    const tail = decode(FetchRequestTail, version, reader);
    if (tail.replicaState.replicaId !== CONSUMER_REPLICA_ID) return null;
    return request = new CursorRequest(head, cursors, tail);
  } finally {
    if (request === null) {
      cursors.close();
      client.fetchCursors = null;
    }
  }
}
