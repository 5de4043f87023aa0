/** Relays the messages of a WebSocket between its client and the service process. */
import { type Clock, sleep } from "../../../lib/async/clock.ts";
import { type Channel, ChannelClosedError } from "../../../lib/ipc/channel.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import type { ChildCalls } from "../protocol.ts";

/** Outgoing messages are not acknowledged while the socket has this many bytes buffered. */
const BUFFERED_BYTES_MAX = 512 * 1024;
const DRAIN_POLL_MS = 20;

/**
 * The runtime cannot pause a WebSocket, so a client is disconnected if this many characters wait for
 * the service process. Each message counts as `MESSAGE_OVERHEAD` more.
 */
const BACKLOG_CHARACTERS_MAX = 4 * 1024 * 1024;
const MESSAGE_OVERHEAD = 256;

/** Close codes (RFC 6455). */
const POLICY_VIOLATION = 1008;
const INTERNAL_ERROR = 1011;

export class SocketRelay {
  private backlog = 0;
  private draining: Promise<void> | null = null;

  constructor(
    private readonly socket: WebSocket,
    private readonly channel: Channel<ChildCalls>,
    private readonly exchange: number,
    private readonly clock: Clock,
    private readonly logger: LogOutput,
  ) {
    socket.onopen = () => channel.isClosed ? this.fail() : channel.notify("socketOpened", exchange);
    socket.onmessage = ({ data }) => void this.forward(typeof data === "string" ? data : null);
    // An error also closes the socket, which ends the exchange.
    socket.onerror = (event) => event.preventDefault();
  }

  private get isOpen(): boolean {
    return this.socket.readyState === WebSocket.OPEN;
  }

  private async forward(text: string | null): Promise<void> {
    if (this.backlog >= BACKLOG_CHARACTERS_MAX) this.close(POLICY_VIOLATION, "too many messages");
    if (!this.isOpen) return;
    const size = (text?.length ?? 0) + MESSAGE_OVERHEAD;
    this.backlog += size;
    try {
      await this.channel.call("socketMessage", this.exchange, text);
    } catch (error) {
      if (error instanceof ChannelClosedError) return;
      this.logger.error("WebSocket message failed unexpectedly", {
        error: error instanceof Error ? error.stack : String(error),
      });
      this.close(INTERNAL_ERROR, "internal server error");
    }
    this.backlog -= size;
  }

  /** Resolves once the socket can accept more, or has closed. */
  async send(text: string): Promise<void> {
    if (!this.isOpen) return;
    this.socket.send(text);
    if (this.socket.bufferedAmount < BUFFERED_BYTES_MAX) return;
    await (this.draining ??= this.drain());
  }

  private async drain(): Promise<void> {
    do await sleep(this.clock, DRAIN_POLL_MS); while (
      this.isOpen && this.socket.bufferedAmount >= BUFFERED_BYTES_MAX
    );
    this.draining = null;
  }

  close(code: number, reason: string): void {
    if (this.isOpen) this.socket.close(code, reason);
  }

  /** Called when the service process has exited. */
  fail(): void {
    this.close(INTERNAL_ERROR, "the service process exited");
  }
}
