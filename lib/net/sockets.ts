/**
 * The subset of Deno's network API that a node uses, so that tests can substitute an in-memory
 * network.
 */

export type Socket = Pick<
  Deno.TcpConn,
  "read" | "write" | "close" | "localAddr" | "remoteAddr" | "setNoDelay" | "setKeepAlive"
>;

export interface ListeningSocket {
  readonly addr: Deno.NetAddr;
  accept(): Promise<Socket>;
  close(): void;
}

/** Listens on an address. Port 0 selects a free port. Throws like `Deno.listen`. */
export type Listen = (
  options: { readonly hostname: string; readonly port: number; readonly tcpBacklog: number },
) => ListeningSocket;

/** A connection that the server closes when its SASL session expires. */
export type SessionSocket = Socket & {
  /** The session lifetime. Unlimited if absent. */
  readonly sessionMs?: number;
};

/** Connects to an address. Rejects like `Deno.connect`, including when `signal` is aborted. */
export type Connect = (
  options: { readonly hostname: string; readonly port: number; readonly signal?: AbortSignal },
) => Promise<SessionSocket>;
