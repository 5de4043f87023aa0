/** A service's end of a WebSocket that the node holds. */
import { type Channel, ignoreClosed } from "../../../lib/ipc/channel.ts";
import type { ServiceSocket } from "../../../services/host.ts";
import type { NodeCalls } from "../protocol.ts";

export class RemoteSocket implements ServiceSocket {
  readyState: number = WebSocket.CONNECTING;
  /** The characters that the node has not acknowledged. It does so once its own buffer has drained. */
  bufferedAmount = 0;
  onmessage: ServiceSocket["onmessage"] = null;
  onclose: ServiceSocket["onclose"] = null;

  constructor(private readonly channel: Channel<NodeCalls>, private readonly exchange: number) {}

  send(text: string): void {
    const { length } = text;
    this.bufferedAmount += length;
    this.channel.call("socketSend", this.exchange, text)
      .then(() => this.bufferedAmount -= length, ignoreClosed);
  }

  close(code: number, reason: string): void {
    if (this.readyState !== WebSocket.OPEN) return;
    this.readyState = WebSocket.CLOSING;
    this.channel.notify("socketClose", this.exchange, code, reason);
  }

  opened(): void {
    this.readyState = WebSocket.OPEN;
  }

  closed(): void {
    this.readyState = WebSocket.CLOSED;
    this.onclose?.();
  }
}
