/** A child process's Kafka connection through its node. Requests are encoded and responses decoded on this side. */
import { ChannelClosedError } from "../lib/ipc/channel.ts";
import { Writer } from "../protocol/codec/writer.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../protocol/schema/schema.ts";
import { ConnectionError } from "./connection.ts";
import { decodeFrame, encodeFrame } from "./frames.ts";
import type { PeerConnection } from "./peer_connections.ts";

export interface ChannelConnectionOptions {
  readonly clientId: string;
  /** Takes a request with its size prefix, and returns the response without one. */
  readonly exchange: (frame: Uint8Array) => Promise<Uint8Array>;
  readonly onClosed: () => void;
}

export class ChannelConnection implements PeerConnection {
  isClosed = false;

  constructor(private readonly options: ChannelConnectionOptions) {}

  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    if (this.isClosed) throw new ConnectionError("the connection is closed");
    const { clientId, exchange } = this.options;
    const writer = new Writer();
    encodeFrame(api, version, { correlationId: 0, clientId }, body, writer);
    try {
      return decodeFrame(api, version, await exchange(writer.finish()));
    } catch (error) {
      throw error instanceof ChannelClosedError
        ? new ConnectionError("the node has stopped")
        : error;
    }
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.options.onClosed();
  }
}
