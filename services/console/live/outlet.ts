/** The sending side of a WebSocket: it is never given more than it can hold. */
import { type Clock, pause } from "../../../lib/async/clock.ts";
import type { LiveMessage } from "../api/live.ts";

/** What may wait to be sent, in bytes. */
const WAITING_BYTES_MAX = 1024 * 1024;
/** How often is looked whether there is room again, in milliseconds. */
const LOOK_MS = 20;

/** Whoever is told. */
export interface Receiver {
  readonly hasRoom: boolean;
  /** Fulfils once there is room for more, or nobody is there any more. */
  ready(): Promise<void>;
  send(message: LiveMessage): void;
}

export type Socket = Pick<WebSocket, "bufferedAmount" | "readyState" | "send" | "close">;

export class Outlet implements Receiver {
  private sentMs: number;

  constructor(private readonly socket: Socket, private readonly clock: Clock) {
    this.sentMs = clock.monotonic();
  }

  get isOpen(): boolean {
    return this.socket.readyState === WebSocket.OPEN;
  }

  /** How long nothing was sent, in milliseconds. */
  get quietMs(): number {
    return this.clock.monotonic() - this.sentMs;
  }

  get hasRoom(): boolean {
    return this.socket.bufferedAmount < WAITING_BYTES_MAX;
  }

  /** Fulfils once there is room for more, or the socket is closed. */
  async ready(): Promise<void> {
    while (this.isOpen && !this.hasRoom) await pause(this.clock, LOOK_MS);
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
