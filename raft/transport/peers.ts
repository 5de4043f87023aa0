/** Sends requests to the other quorum members and handles theirs. */
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import type { ReplyToken } from "../consensus/effects.ts";
import type { PeerRequest, VoteRequest } from "../consensus/messages.ts";
import type { Address, Endpoint, StaticVoter } from "./member_addresses.ts";
import { PEER_CODECS, type PeerCodec, type PeerReply } from "./peer_messages.ts";
import type { RestoreCheck } from "./restore_check.ts";

export interface PeerTransport {
  /**
   * Sends a request in the latest common version. Rejects after a bounded timeout, with UNSUPPORTED_VERSION
   * if that version lacks a field, or with `PeerUnreachableError` if the connection is lost.
   */
  request<Q extends Fields, S extends Fields>(
    to: number,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>>;
}

export interface QuorumPeers {
  /** `controller.quorum.voters`, which applies unless the log contains a voter set. */
  readonly voters: readonly StaticVoter[];
  /** `controller.quorum.bootstrap.servers`: the controllers to query for the leader. */
  readonly bootstrapServers: readonly Address[];
  /** The controller listener that members use to connect to each other. */
  readonly listenerName: string;
  readonly clusterId: string;
  readonly transport: PeerTransport;
  /** Whether this node can be a voter. Otherwise it is always an observer. */
  readonly canVote: boolean;
  /** `controller.quorum.auto.join.enable` */
  readonly autoJoin: boolean;
  /** `controller.quorum.request.timeout.ms` */
  readonly requestTimeoutMs: number;
  /** `controller.quorum.election.timeout.ms` */
  readonly electionTimeoutMs: number;
  /** `controller.quorum.fetch.timeout.ms` */
  readonly fetchTimeoutMs: number;
  /** `controller.quorum.fetch.max.bytes`. A single batch that is larger is still returned. */
  readonly fetchBytesMax: number;
  /** `controller.quorum.fetch.snapshot.max.bytes` */
  readonly snapshotBytesMax: number;
}

/** Whether `controller.quorum.voters` is set. A standalone controller lists itself without an address. */
export function listsStaticVoters({ voters }: QuorumPeers): boolean {
  return voters.some(({ host }) => host !== "");
}

/**
 * Sends one of the core's requests. Resolves to null on an error response, and rejects if the
 * transport does.
 */
export function sendToPeer(
  { transport, clusterId, fetchBytesMax }: QuorumPeers,
  to: number,
  request: PeerRequest,
  localEndpoints: readonly Endpoint[],
  restoreCheck: Pick<RestoreCheck, "fields" | "onResponse">,
): Promise<PeerReply | null> {
  const settings = { clusterId, fetchBytesMax, localEndpoints };
  const sendRequest = async <K extends PeerRequest, Q extends Fields, S extends Fields>(
    { api, writeRequest, readResponse }: PeerCodec<K, Q, S>,
    request: K,
  ) => {
    const body = { ...writeRequest(request, settings), unknownTaggedFields: restoreCheck.fields };
    const response = await transport.request(to, api, body);
    restoreCheck.onResponse(to, response.unknownTaggedFields);
    return readResponse(response, request);
  };
  switch (request.kind) {
    case "vote":
      return sendRequest(PEER_CODECS.vote, request).catch((error) => assumePreVote(request, error));
    case "beginEpoch":
      return sendRequest(PEER_CODECS.beginEpoch, request);
    case "endEpoch":
      return sendRequest(PEER_CODECS.endEpoch, request);
    case "fetch":
      return sendRequest(PEER_CODECS.fetch, request);
  }
}

/**
 * Kafka 3.9 has no pre-vote (KIP-996). As in later releases of Kafka, the election then starts
 * without one. That is safe, because a pre-vote only avoids needless elections.
 */
function assumePreVote({ preVote, epoch }: VoteRequest, error: unknown): PeerReply {
  const isUnsupported = error instanceof KafkaError && error.code === ErrorCode.UNSUPPORTED_VERSION;
  if (!preVote || !isUnsupported) throw error;
  return { response: { kind: "vote", isGranted: true, epoch, leaderId: -1 }, records: null };
}

/** Handles requests from peers. `RaftNode` implements it. */
export interface PeerRequestHandler {
  readonly restoreCheck: RestoreCheck;
  /** `endpoints` are the sender's, if the request includes them. */
  handleRequest(request: PeerRequest, endpoints?: readonly Endpoint[]): Promise<PeerReply>;
}

/** Decodes a peer's request, handles it and encodes the response. Throws `KafkaError`. */
export async function handlePeerRequest<K extends PeerRequest, Q extends Fields, S extends Fields>(
  { readRequest, readEndpoints, writeResponse }: PeerCodec<K, Q, S>,
  node: PeerRequestHandler,
  body: Decoded<Message<Q>>,
): Promise<Draft<Message<S>>> {
  const request = readRequest(body);
  if (!node.restoreCheck.admits(request, body.unknownTaggedFields)) {
    const errorCode = ErrorCode.INCONSISTENT_CLUSTER_ID;
    return { errorCode, unknownTaggedFields: node.restoreCheck.fields } as Draft<Message<S>>;
  }
  return writeResponse(await node.handleRequest(request, readEndpoints?.(body)));
}

/** Incoming requests that the core has not yet responded to. */
export class PendingRequests {
  private readonly pending = new Map<
    ReplyToken,
    { resolve: (reply: PeerReply) => void; reject: (error: unknown) => void }
  >();
  private nextToken = 0;

  /** Dispatches a request under a new token, and resolves to its response. */
  add(dispatch: (token: ReplyToken) => void): Promise<PeerReply> {
    return new Promise((resolve, reject) => {
      const token = this.nextToken++;
      this.pending.set(token, { resolve, reject });
      dispatch(token);
    });
  }

  complete(token: ReplyToken, reply: PeerReply): void {
    this.pending.get(token)?.resolve(reply);
    this.pending.delete(token);
  }

  /** Rejects all pending requests when this member stops. */
  rejectAll(): void {
    for (const { reject } of this.pending.values()) reject(new KafkaError("BROKER_NOT_AVAILABLE"));
    this.pending.clear();
  }
}
