/**
 * A port may be in use only temporarily: an outgoing connection of any process holds its local port
 * while it is open, and for a minute afterward (TIME_WAIT). A restarting node waits for such a
 * port, but fails if another server is listening on it.
 */
import { type Clock, sleepKeepingAlive } from "../../lib/async/clock.ts";
import { JobAbortedError } from "../../lib/async/jobs.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Connect } from "../../lib/net/sockets.ts";
import { ListenError } from "./server.ts";

/** The delay between bind attempts. */
const RETRY_MS = 50;

/**
 * A server that accepts this many probes in a row is not shutting down, so the port will not become
 * free.
 */
const ACCEPTED_PROBES_MAX = 4;

/** The maximum wait for a port. Linux keeps a closed connection in TIME_WAIT for 60 seconds. */
const WAIT_MS_MAX = 75_000;

/** The connect timeout of a probe. */
const PROBE_MS_MAX = 1_000;

export interface BindRetryOptions {
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** Defaults to `Deno.connect`. */
  readonly connect?: Connect;
  /** Aborts the wait with `JobAbortedError`. */
  readonly signal?: AbortSignal;
}

/** Returns the address at which a listener bound to `host` can be reached locally. */
function localAddress(host: string): string {
  return host === "" || host === "0.0.0.0" ? "127.0.0.1" : host === "::" ? "::1" : host;
}

/** Whether a server is listening on the port. A TCP self-connection does not count. */
async function hasServer(
  { host, port }: NonNullable<ListenError["addressInUse"]>,
  { connect = Deno.connect, clock }: BindRetryOptions,
): Promise<boolean> {
  const timeout = new AbortController();
  const timer = clock.schedule(
    PROBE_MS_MAX,
    () => timeout.abort(new Error("connection timed out")),
  );
  try {
    const socket = await connect({ hostname: localAddress(host), port, signal: timeout.signal });
    const isOther = socket.localAddr.port !== port;
    socket.close();
    return isOther;
  } catch {
    return false; // Any failure means that the bind is retried.
  } finally {
    timer.cancel();
  }
}

/**
 * Retries `listen` while a connection holds its port. Rethrows the `ListenError` if another server
 * is listening on the port or the wait times out, and any other error immediately.
 */
export async function listenWhenFree<T>(listen: () => T, options: BindRetryOptions): Promise<T> {
  const { clock, logger, signal } = options;
  const endMs = clock.monotonic() + WAIT_MS_MAX;
  let loggedPort: number | null = null;
  for (let acceptedProbes = 0;;) {
    try {
      return listen();
    } catch (error) {
      if (!(error instanceof ListenError) || error.addressInUse === null) throw error;
      if (clock.monotonic() >= endMs) throw error;
      const { addressInUse } = error;
      acceptedProbes = await hasServer(addressInUse, options) ? acceptedProbes + 1 : 0;
      if (acceptedProbes === ACCEPTED_PROBES_MAX) throw error;
      if (acceptedProbes === 0 && loggedPort !== addressInUse.port) {
        loggedPort = addressInUse.port;
        logger.warn("waiting for a port that is in use by a connection", { port: loggedPort });
      }
    }
    if (signal?.aborted) throw new JobAbortedError("startup was aborted");
    await sleepKeepingAlive(clock, RETRY_MS);
  }
}
