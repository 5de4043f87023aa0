/** A connection as the runtime's TLS takes it, and one under TLS as everybody else does. */
import { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import { asBuffer } from "../bytes.ts";
import type { Socket } from "../net/sockets.ts";
import { type SecuredSocket, TlsError } from "./tls_settings.ts";

/** What waits for an idle connection to send something, and for a busy one, in bytes. */
const IDLE_BYTES = 2 * 1024;
const BUSY_BYTES = 64 * 1024;

const asError = (error: unknown) => error instanceof Error ? error : new Error(String(error));

/** Closes a connection that may be closed already. */
export function closeSocket(socket: Socket): void {
  try {
    socket.close();
  } catch {
    // It was closed already.
  }
}

/**
 * `begun` is what was read of the connection before, if anything. `onEnded` is called when the other side sends
 * nothing more: during a handshake the runtime does not always say so.
 */
export function streamOver(
  socket: Socket,
  begun: Uint8Array | null = null,
  onEnded: () => void = () => {},
): Duplex {
  let bytes = IDLE_BYTES;
  let first = begun;
  return new Duplex({
    async read() {
      if (first !== null) {
        const chunk = first;
        first = null;
        this.push(asBuffer(chunk));
        return;
      }
      try {
        // The stream keeps what it is given, so each read has a buffer of its own.
        const chunk = new Uint8Array(bytes);
        const length = await socket.read(chunk);
        bytes = length === bytes ? BUSY_BYTES : (length ?? 0) <= IDLE_BYTES ? IDLE_BYTES : bytes;
        this.push(length === null ? null : asBuffer(chunk.subarray(0, length)));
        if (length === null) onEnded();
      } catch (error) {
        this.destroy(asError(error));
        onEnded();
      }
    },
    async write(chunk: Uint8Array, _encoding, done) {
      try {
        for (let sent = 0; sent < chunk.length;) sent += await socket.write(chunk.subarray(sent));
        done();
      } catch (error) {
        done(asError(error));
      }
    },
    destroy(error, done) {
      closeSocket(socket);
      done(error);
    },
  });
}

/** A connection under TLS, once both sides agree. */
export class TlsSocket implements SecuredSocket {
  /** Decrypted and not taken yet. */
  private rest: Uint8Array | null = null;
  private failure: Error | null = null;
  private hasEnded = false;
  private wake: (() => void) | null = null;

  constructor(
    private readonly tls: TLSSocket,
    private readonly below: Socket,
    readonly peer: SecuredSocket["peer"],
  ) {
    const wake = () => this.wake?.();
    tls.on("readable", wake);
    tls.on("end", () => {
      this.hasEnded = true;
      wake();
    });
    tls.on("error", (error) => {
      const isOfNetwork = Object.hasOwn(Deno.errors, error.name);
      this.failure ??= isOfNetwork ? error : new TlsError(error.message, { cause: error });
      wake();
    });
    tls.on("close", () => {
      this.hasEnded = true;
      wake();
    });
  }

  get localAddr() {
    return this.below.localAddr;
  }

  get remoteAddr() {
    return this.below.remoteAddr;
  }

  async read(target: Uint8Array): Promise<number | null> {
    for (;;) {
      this.rest ??= this.tls.read() as Uint8Array | null;
      if (this.rest !== null) return this.take(target, this.rest);
      if (this.failure !== null) throw this.failure;
      if (this.hasEnded) return null;
      await new Promise<void>((resolve) => this.wake = resolve);
      this.wake = null;
    }
  }

  private take(target: Uint8Array, rest: Uint8Array): number {
    const length = Math.min(target.length, rest.length);
    target.set(rest.subarray(0, length));
    this.rest = length < rest.length ? rest.subarray(length) : null;
    return length;
  }

  write(bytes: Uint8Array): Promise<number> {
    return new Promise((resolve, reject) => {
      if (this.failure !== null) return reject(this.failure);
      const done = (error?: Error | null) => error ? reject(error) : resolve(bytes.length);
      this.tls.write(asBuffer(bytes), done);
    });
  }

  setNoDelay(on?: boolean): void {
    this.below.setNoDelay(on);
  }

  setKeepAlive(on?: boolean): void {
    this.below.setKeepAlive(on);
  }

  close(): void {
    this.hasEnded = true;
    this.tls.destroy();
    this.wake?.();
  }
}
