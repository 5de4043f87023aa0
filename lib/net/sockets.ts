/** The network as a parameter: what a node uses of Deno's, so that tests can have their own. */

export type Socket = Pick<
  Deno.TcpConn,
  "read" | "write" | "close" | "localAddr" | "remoteAddr" | "setNoDelay" | "setKeepAlive"
>;

export interface ListeningSocket {
  readonly addr: Deno.NetAddr;
  accept(): Promise<Socket>;
  close(): void;
}

/** Listens at an address, port 0 for any that is free. Throws what `Deno.listen` does. */
export type Listen = (
  options: { readonly hostname: string; readonly port: number; readonly tcpBacklog: number },
) => ListeningSocket;

/** A connection that a server ends after a while, since the login counts no longer. */
export type LimitedSocket = Socket & {
  /** For how many milliseconds it is good; without a limit where absent. */
  readonly sessionMs?: number;
};

/** Connects to an address. Rejects as `Deno.connect` does, also once `signal` is aborted. */
export type Connect = (
  options: { readonly hostname: string; readonly port: number; readonly signal?: AbortSignal },
) => Promise<LimitedSocket>;
