/** The sending side of a WebSocket, with backpressure. */
import { type Clock, sleep } from "../../../lib/async/clock.ts";
import type { ServiceSocket } from "../../host.ts";
import type { LiveMessage } from "../api/live.ts";

/** Senders wait while the socket has this many bytes buffered. */
const BUFFERED_BYTES_MAX = 1024 * 1024;
/** How often a blocked sender checks whether the buffer has drained. */
const POLL_MS = 20;

/** The destination of a channel's messages. */
export interface Receiver {
  readonly hasCapacity: boolean;
  /** Resolves when the receiver can accept more messages or has closed. */
  ready(): Promise<void>;
  send(message: LiveMessage): void;
}

export type Socket = Pick<ServiceSocket, "bufferedAmount" | "readyState" | "send" | "close">;

export class SocketSender implements Receiver {
  private sentMs: number;

  constructor(private readonly socket: Socket, private readonly clock: Clock) {
    this.sentMs = clock.monotonic();
  }

  get isOpen(): boolean {
    return this.socket.readyState === WebSocket.OPEN;
  }

  /** The time since the last message was sent. */
  get idleMs(): number {
    return this.clock.monotonic() - this.sentMs;
  }

  get hasCapacity(): boolean {
    return this.socket.bufferedAmount < BUFFERED_BYTES_MAX;
  }

  /** Resolves when the send buffer has capacity or the socket has closed. */
  async ready(): Promise<void> {
    while (this.isOpen && !this.hasCapacity) await sleep(this.clock, POLL_MS);
  }

  send(message: LiveMessage): void {
    if (!this.isOpen) return;
    this.sentMs = this.clock.monotonic();
    this.socket.send(JSON.stringify(message));
  }

  close(code: number, reason: string): void {
    if (this.isOpen) this.socket.close(code, reason);
  }
}
