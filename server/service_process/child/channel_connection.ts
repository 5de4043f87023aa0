/** A Kafka connection through the node. Requests are encoded and responses decoded on this side. */
import { type Channel, ChannelClosedError } from "../../../lib/ipc/channel.ts";
import { ConnectionError } from "../../../peers/connection.ts";
import { decodeFrame, encodeFrame } from "../../../peers/frames.ts";
import type { PeerConnection } from "../../../peers/peer_connections.ts";
import { Writer } from "../../../protocol/codec/writer.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";
import type { NodeCalls } from "../protocol.ts";

export interface ChannelConnectionOptions {
  readonly channel: Channel<NodeCalls>;
  readonly id: number;
  readonly clientId: string;
  readonly onRecordsWritten: (count: number) => void;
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
    const { channel, id, clientId, onRecordsWritten } = this.options;
    const writer = new Writer();
    encodeFrame(api, version, { correlationId: 0, clientId }, body, writer);
    try {
      const [recordsWritten, frame] = await channel.call("request", id, writer.finish());
      onRecordsWritten(recordsWritten);
      return decodeFrame(api, version, frame);
    } catch (error) {
      throw error instanceof ChannelClosedError
        ? new ConnectionError("the node has stopped")
        : error;
    }
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.options.channel.notify("disconnect", this.options.id);
    this.options.onClosed();
  }
}
