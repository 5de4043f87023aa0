/**
 * An in-process connection to the local node. Requests take the same path as network requests, so
 * the same validation, quotas, ACLs and metrics apply.
 */
import { type Clock, sleep } from "../../lib/async/clock.ts";
import { ConnectionError } from "../../peers/connection.ts";
import { decodeFrame, encodeFrame } from "../../peers/frames.ts";
import type { PeerConnection } from "../../peers/peer_connections.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import type { Client } from "../../broker/network/client.ts";
import { CloseConnectionError, type RequestProcessor } from "../../broker/network/connection.ts";
import { ResponseStream } from "../../broker/network/response.ts";
import { usesShareSession } from "./share_sessions.ts";

/** The size prefix of a request, which the processor skips. */
export const LENGTH_BYTES = 4;

export interface LocalConnectionOptions {
  readonly process: RequestProcessor;
  /** Each request gets a separate client, so that a waiting request does not block the others. */
  readonly client: () => Client;
  readonly clock: Clock;
  /** Whether the broker has stopped reading requests from its network connections. */
  readonly isDraining: () => boolean;
}

/** Waits while the client is throttled. A network connection would be muted for the same time. */
export async function waitWhileMuted({ mutedUntilMs }: Client, clock: Clock): Promise<void> {
  const mutedMs = mutedUntilMs - clock.monotonic();
  if (mutedMs > 0) await sleep(clock, mutedMs);
}

export class LocalConnection implements PeerConnection {
  private readonly waiting = new Set<Client>();
  /** The client of all share session requests, which come one at a time. It disconnects on `close`. */
  private shareClient: Client | null = null;
  isClosed = false;

  constructor(private readonly options: LocalConnectionOptions) {}

  /** Throws `ConnectionError` if the broker would have closed a network connection. */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    const client = this.clientFor(api);
    const writer = new Writer();
    encodeFrame(api, version, { correlationId: 0, clientId: client.clientId }, body, writer);
    return decodeFrame(api, version, await this.exchange(api, writer.copy(), client));
  }

  /** Takes a request with its size prefix, and returns the response without one. Throws like `request`. */
  async exchange(api: Api, frame: Uint8Array, client = this.clientFor(api)): Promise<Uint8Array> {
    if (this.isClosed) throw new ConnectionError("the connection is closed");
    const { process, clock, isDraining } = this.options;
    // A fetch would return immediately and without I/O, so a consumer would block the event loop.
    if (isDraining()) throw new ConnectionError("the node is shutting down");
    const startMs = clock.monotonic();
    this.waiting.add(client);
    try {
      const outcome = await process(frame, LENGTH_BYTES, frame.length, client);
      if (outcome === null) throw new ConnectionError(`no response to ${api.name}`);
      const response = await ResponseStream.toBytes(outcome);
      outcome.counts?.took(clock.monotonic() - startMs);
      await waitWhileMuted(client, clock);
      return response;
    } catch (error) {
      throw error instanceof CloseConnectionError ? new ConnectionError(error.message) : error;
    } finally {
      this.waiting.delete(client);
      if (client !== this.shareClient) client.markDisconnected();
    }
  }

  private clientFor(api: { readonly name: string }): Client {
    const { client } = this.options;
    return usesShareSession(api) ? this.shareClient ??= client() : client();
  }

  /** Completes waiting requests with the data that is available. */
  close(): void {
    this.isClosed = true;
    for (const client of this.waiting) client.markDisconnected();
    if (this.shareClient?.isDisconnected === false) this.shareClient.markDisconnected();
  }
}
