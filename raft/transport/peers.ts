/** Sends requests to the other quorum members and handles theirs. */
import { KafkaError } from "../../protocol/errors.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import type { ReplyToken } from "../consensus/effects.ts";
import type { PeerRequest } from "../consensus/messages.ts";
import type { Address, Endpoint, FixedVoter } from "./member_addresses.ts";
import { type Dialect, DIALECTS, type PeerAnswer } from "./peer_messages.ts";

export interface PeerTransport {
  /**
   * Sends a request in the API's latest version. Rejects after a bounded timeout, or with
   * `PeerGoneError` if the connection is lost.
   */
  ask<Q extends Fields, S extends Fields>(
    to: number,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>>;
}

export interface QuorumPeers {
  /** `controller.quorum.voters`, which applies unless the log contains a voter set. */
  readonly voters: readonly FixedVoter[];
  /** `controller.quorum.bootstrap.servers`: the controllers to query for the leader. */
  readonly bootstrapServers: readonly Address[];
  /** The controller listener that members use to connect to each other. */
  readonly listenerName: string;
  readonly clusterId: string;
  readonly transport: PeerTransport;
  /** Whether this node can be a voter. Otherwise it is always an observer. */
  readonly canVote: boolean;
  /** `controller.quorum.auto.join.enable` */
  readonly joins: boolean;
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

/**
 * Sends one of the core's requests. Resolves to null on an error response, and rejects if the
 * transport does.
 */
export function askPeer(
  { transport, clusterId, fetchBytesMax }: QuorumPeers,
  to: number,
  request: PeerRequest,
  ownEndpoints: readonly Endpoint[],
): Promise<PeerAnswer | null> {
  const settings = { clusterId, fetchBytesMax, ownEndpoints };
  const sendRequest = async <K extends PeerRequest, Q extends Fields, S extends Fields>(
    { api, writeRequest, readAnswer }: Dialect<K, Q, S>,
    request: K,
  ) =>
    readAnswer(
      await transport.ask(to, api, writeRequest(request, settings)),
      request,
    );
  switch (request.kind) {
    case "vote":
      return sendRequest(DIALECTS.vote, request);
    case "beginEpoch":
      return sendRequest(DIALECTS.beginEpoch, request);
    case "endEpoch":
      return sendRequest(DIALECTS.endEpoch, request);
    case "fetch":
      return sendRequest(DIALECTS.fetch, request);
  }
}

/** Handles requests from peers. `RaftNode` implements it. */
export interface PeerAnswerer {
  /** `endpoints` are the sender's, if the request includes them. */
  answer(request: PeerRequest, endpoints?: readonly Endpoint[]): Promise<PeerAnswer>;
}

/** Decodes a peer's request, handles it and encodes the response. Throws `KafkaError`. */
export async function answerPeer<K extends PeerRequest, Q extends Fields, S extends Fields>(
  { readRequest, readEndpoints, writeAnswer }: Dialect<K, Q, S>,
  node: PeerAnswerer,
  body: Decoded<Message<Q>>,
): Promise<Draft<Message<S>>> {
  return writeAnswer(await node.answer(readRequest(body), readEndpoints?.(body)));
}

/** Incoming requests that the core has not yet responded to. */
export class OpenRequests {
  private readonly open = new Map<
    ReplyToken,
    { resolve: (reply: PeerAnswer) => void; reject: (error: unknown) => void }
  >();
  private nextToken = 0;

  /** Dispatches a request under a new token, and resolves to its response. */
  add(dispatch: (token: ReplyToken) => void): Promise<PeerAnswer> {
    return new Promise((resolve, reject) => {
      const token = this.nextToken++;
      this.open.set(token, { resolve, reject });
      dispatch(token);
    });
  }

  settle(token: ReplyToken, reply: PeerAnswer): void {
    this.open.get(token)?.resolve(reply);
    this.open.delete(token);
  }

  /** Rejects all pending requests when this member stops. */
  rejectAll(): void {
    for (const { reject } of this.open.values()) reject(new KafkaError("BROKER_NOT_AVAILABLE"));
    this.open.clear();
  }
}
