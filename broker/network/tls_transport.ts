/** The TLS transport. It does not support sendfile, which would bypass encryption. */
import type { Socket } from "../../lib/net/sockets.ts";
import { NoHandshakeError } from "../../lib/tls/tls_server.ts";
import { CloseConnectionError, type Transport } from "./connection.ts";

export class TlsTransport implements Transport {
  private secured: Socket | null = null;
  private closed = false;
  /** Ends a read that waits for the handshake, which may be queued behind many others. */
  private abortRead: ((error: Error) => void) | null = null;

  /**
   * `handshake` resolves when the TLS handshake succeeds. Nothing is read or written before that.
   */
  constructor(private readonly rawSocket: Socket, private readonly handshake: Promise<Socket>) {
    handshake.then((socket) => {
      this.secured = socket;
      if (this.closed) socket.close();
    }, () => {}); // A failure is reported by `read`.
  }

  read(target: Uint8Array): Promise<number | null> {
    return this.secured?.read(target) ?? this.readAfterHandshake(target);
  }

  private async readAfterHandshake(target: Uint8Array): Promise<number | null> {
    try {
      await new Promise((resolve, reject) => {
        this.abortRead = reject;
        this.handshake.then(resolve, reject);
      });
    } catch (error) {
      if (error instanceof NoHandshakeError) return null;
      throw new CloseConnectionError((error as Error).message);
    }
    return await this.read(target);
  }

  onEstablished(run: () => void): void {
    this.handshake.then(run, () => {}); // A failure is reported by `read`.
  }

  write(bytes: Uint8Array): Promise<number> {
    return this.secured!.write(bytes);
  }

  close(): void {
    this.closed = true;
    this.abortRead?.(new Error("closed during the TLS handshake"));
    try {
      (this.secured ?? this.rawSocket).close();
    } catch {
      // A failed handshake has already closed the socket.
    }
  }
}
