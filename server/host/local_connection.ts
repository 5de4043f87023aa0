/**
 * A client's connection to the node in whose process it is: requests take the same way as those that come
 * over the network, so the same checks, quotas, rights and numbers apply.
 */
import { type Clock, pause } from "../../lib/async/clock.ts";
import { ConnectionError } from "../../peers/connection.ts";
import { decodeFrame, encodeFrame } from "../../peers/frames.ts";
import type { PeerConnection } from "../../peers/peer_connections.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import type { Client } from "../../broker/network/client.ts";
import { CloseConnectionError, type RequestProcessor } from "../../broker/network/connection.ts";
import { ResponseStream } from "../../broker/network/response.ts";

/** A request's length, which the processor has no use for. */
const LENGTH_BYTES = 4;

export interface OwnConnectionOptions {
  readonly process: RequestProcessor;
  /** Each request has a client of its own, since one that waits must not hold up the others. */
  readonly client: () => Client;
  readonly clock: Clock;
}

/** Has somebody wait who asks too much: from a connection of its own nothing would be read for so long. */
export async function whileMuted({ mutedUntilMs }: Client, clock: Clock): Promise<void> {
  const mutedMs = mutedUntilMs - clock.monotonic();
  if (mutedMs > 0) await pause(clock, mutedMs);
}

export class OwnConnection implements PeerConnection {
  private readonly waiting = new Set<Client>();
  isClosed = false;

  constructor(private readonly options: OwnConnectionOptions) {}

  /** Throws `ConnectionError` where a connection would have been closed. */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    if (this.isClosed) throw new ConnectionError("the connection is closed");
    const { process, clock } = this.options;
    const client = this.options.client();
    const writer = new Writer();
    encodeFrame(api, version, { correlationId: 0, clientId: client.clientId }, body, writer);
    const frame = writer.copy();
    const beginMs = clock.monotonic();
    this.waiting.add(client);
    try {
      const outcome = await process(frame, LENGTH_BYTES, frame.length, client);
      if (outcome === null) throw new ConnectionError(`${api.name} has no answer`);
      const answer = decodeFrame(api, version, ResponseStream.whole(outcome));
      outcome.counts?.took(clock.monotonic() - beginMs);
      await whileMuted(client, clock);
      return answer;
    } catch (error) {
      throw error instanceof CloseConnectionError ? new ConnectionError(error.message) : error;
    } finally {
      this.waiting.delete(client);
      client.left();
    }
  }

  /** Whoever waits is answered with what there is. */
  close(): void {
    this.isClosed = true;
    for (const client of this.waiting) client.left();
  }
}
