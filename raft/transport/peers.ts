/** The other members of a quorum: asking them, and answering what they ask. */
import { KafkaError } from "../../protocol/errors.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import type { ReplyToken } from "../consensus/effects.ts";
import type { PeerRequest } from "../consensus/messages.ts";
import type { Address, Endpoint, FixedVoter } from "./member_addresses.ts";
import { type Dialect, DIALECTS, type PeerAnswer } from "./peer_messages.ts";

/** How the other members are reached. */
export interface PeerTransport {
  /**
   * Asks a member, in the newest version of the API. Rejects where no answer comes, in a time that is
   * bounded: with `PeerGoneError` where none can come.
   */
  ask<Q extends Fields, S extends Fields>(
    to: number,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>>;
}

export interface QuorumPeers {
  /** Who votes unless the log names others (`controller.quorum.voters`). */
  readonly voters: readonly FixedVoter[];
  /** Controllers that may know who leads (`controller.quorum.bootstrap.servers`). */
  readonly bootstrapServers: readonly Address[];
  /** Of the listener for controllers through which members reach each other. */
  readonly listenerName: string;
  readonly clusterId: string;
  readonly transport: PeerTransport;
  /** Whether this node may vote; others only follow. */
  readonly canVote: boolean;
  /** `controller.quorum.auto.join.enable`: whether it becomes a voter by itself. */
  readonly joins: boolean;
  /** `controller.quorum.request.timeout.ms` */
  readonly requestTimeoutMs: number;
  /** `controller.quorum.election.timeout.ms` */
  readonly electionTimeoutMs: number;
  /** `controller.quorum.fetch.timeout.ms` */
  readonly fetchTimeoutMs: number;
  /** `controller.quorum.fetch.max.bytes`: of records in an answer; a batch that is larger comes whole. */
  readonly fetchBytesMax: number;
  /** `controller.quorum.fetch.snapshot.max.bytes` */
  readonly snapshotBytesMax: number;
}

/** Asks a member in Kafka's terms; null where it cannot answer. Rejects as the transport does. */
export function askPeer(
  { transport, clusterId, fetchBytesMax }: QuorumPeers,
  to: number,
  request: PeerRequest,
  ownEndpoints: readonly Endpoint[],
): Promise<PeerAnswer | null> {
  const settings = { clusterId, fetchBytesMax, ownEndpoints };
  const ask = async <K extends PeerRequest, Q extends Fields, S extends Fields>(
    { api, writeRequest, readAnswer }: Dialect<K, Q, S>,
    request: K,
  ) =>
    readAnswer(
      await transport.ask(to, api, writeRequest(request, settings)),
      request,
    );
  switch (request.kind) {
    case "vote":
      return ask(DIALECTS.vote, request);
    case "beginEpoch":
      return ask(DIALECTS.beginEpoch, request);
    case "endEpoch":
      return ask(DIALECTS.endEpoch, request);
    case "fetch":
      return ask(DIALECTS.fetch, request);
  }
}

/** Who answers other members: a `RaftNode`. */
export interface PeerAnswerer {
  /** `endpoints` are the asker's, where it says them. */
  answer(request: PeerRequest, endpoints?: readonly Endpoint[]): Promise<PeerAnswer>;
}

/** Answers another member in Kafka's terms. Throws `KafkaError` where it cannot. */
export async function answerPeer<K extends PeerRequest, Q extends Fields, S extends Fields>(
  { readRequest, readEndpoints, writeAnswer }: Dialect<K, Q, S>,
  node: PeerAnswerer,
  body: Decoded<Message<Q>>,
): Promise<Draft<Message<S>>> {
  return writeAnswer(await node.answer(readRequest(body), readEndpoints?.(body)));
}

/** Requests of others that the core has yet to answer. */
export class OpenRequests {
  private readonly open = new Map<
    ReplyToken,
    { resolve: (answer: PeerAnswer) => void; reject: (error: unknown) => void }
  >();
  private nextToken = 0;

  /** Hands a request on; fulfils with its answer. */
  add(handOn: (token: ReplyToken) => void): Promise<PeerAnswer> {
    return new Promise((resolve, reject) => {
      const token = this.nextToken++;
      this.open.set(token, { resolve, reject });
      handOn(token);
    });
  }

  settle(token: ReplyToken, answer: PeerAnswer): void {
    this.open.get(token)?.resolve(answer);
    this.open.delete(token);
  }

  /** This node answers nothing any more. */
  rejectAll(): void {
    for (const { reject } of this.open.values()) reject(new KafkaError("BROKER_NOT_AVAILABLE"));
    this.open.clear();
  }
}
