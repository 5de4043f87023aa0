/** A child process's Kafka connection through its node. Requests are encoded and responses decoded on this side. */
import { ChannelClosedError } from "../lib/ipc/channel.ts";
import { Writer } from "../protocol/codec/writer.ts";
import { Produce } from "../protocol/messages/00_produce.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../protocol/schema/schema.ts";
import { ConnectionError } from "./connection.ts";
import { decodeFrame, encodeFrame } from "./frames.ts";
import type { PeerConnection } from "./peer_connections.ts";

/** Produce requests reuse a buffer, because large garbage buffers cause full collections. */
let spare: Writer | null = null;
const SPARE_BYTES_MAX = 4 * 1024 * 1024;

function takeSpare(): Writer {
  const writer = spare ?? new Writer();
  spare = null;
  writer.reset(SPARE_BYTES_MAX);
  return writer;
}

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
    const isProduce = api.key === Produce.key;
    const writer = isProduce ? takeSpare() : new Writer();
    encodeFrame(api, version, { correlationId: 0, clientId }, body, writer);
    try {
      const response = await exchange(writer.finish());
      // The node has responded, so the pipe no longer needs the request.
      if (isProduce) spare = writer;
      return decodeFrame(api, version, response);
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
