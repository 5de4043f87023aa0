/** Opens a client of a mirror's source, which checks the cluster ID on every connection. */
import { type Clock, systemClock } from "../../lib/async/clock.ts";
import type { Connect } from "../../lib/net/sockets.ts";
import { type Random, systemRandom } from "../../lib/random.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { secureConnect } from "../../security/secure_connect.ts";
import { type Address, addressKey } from "../address.ts";
import { ClusterClient, ConnectionError } from "../cluster.ts";
import { type Broker, sendNegotiated } from "../versions/negotiation.ts";
import { decodeCredentials, securityOf } from "./source_credentials.ts";

export interface SourceOptions {
  /** The bootstrap servers. */
  readonly source: string;
  /** If it is null, every broker must have the cluster ID of the first one. */
  readonly sourceClusterId: string | null;
  /** The result of `encodeCredentials`, or null for a plaintext connection. */
  readonly credentials: string | null;
  readonly clock?: Clock;
  readonly random?: Random;
  /** Opens plain connections (default: the operating system's network). */
  readonly connect?: Connect;
  readonly requestTimeoutMs?: number;
  readonly retryTimeoutMs?: number;
}

/** The address leads to another cluster. This is retriable, and proves nothing about the source's topics. */
export class WrongClusterError extends ConnectionError {}

const rejectCredentials: Connect = () =>
  Promise.reject(
    new Error(
      'the stored credentials are invalid; run "takhin mirror start" with --source-config again',
    ),
  );

/** Connects on first use. Invalid credentials and another cluster's ID fail requests with `ConnectionError`. */
export function openSource(options: SourceOptions): ClusterClient {
  const { clock = systemClock, random = systemRandom, connect = Deno.connect } = options;
  const credentials = options.credentials ? decodeCredentials(options.credentials) : {};
  let expectedId = options.sourceClusterId;
  const verify = async (broker: Broker, address: Address): Promise<void> => {
    const request = { topics: [], allowAutoTopicCreation: false };
    const { clusterId } = await sendNegotiated(broker, Metadata, request);
    expectedId ??= clusterId;
    if (clusterId === expectedId) return;
    throw new WrongClusterError(
      `${addressKey(address)} has cluster ID ${clusterId}, but the mirror's source has ` +
        `${expectedId}; check the source's address and its advertised.listeners`,
    );
  };
  return new ClusterClient({
    bootstrapServers: options.source,
    clientId: credentials?.clientId ?? "takhin-mirror",
    requestTimeoutMs: credentials?.requestTimeoutMs ?? options.requestTimeoutMs,
    retryTimeoutMs: options.retryTimeoutMs,
    connect: credentials === null
      ? rejectCredentials
      : secureConnect(connect, securityOf(credentials, clock), random),
    clock,
    random,
    verify,
  });
}
