/**
 * A port that is in use may be so for a while only: a connection that some program has made from it holds
 * it, and for a minute after its end. A node that starts again waits for that, but not for another server.
 */
import { type Clock, pauseAlive } from "../../lib/async/clock.ts";
import { JobAbortedError } from "../../lib/async/jobs.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Connect } from "../../lib/net/sockets.ts";
import { ListenError } from "./server.ts";

/** How often a port is tried again, in milliseconds. */
const RETRY_MS = 50;

/** A server that answers so many times in a row is there to stay; one that is ending answers no more. */
const ANSWERS_MAX = 4;

/** The longest wait for one port, in milliseconds: Linux keeps that of an ended connection for 60 seconds. */
const HELD_MS_MAX = 75_000;

/** How long a server may take to answer, in milliseconds. */
const ANSWER_MS_MAX = 1_000;

export interface HeldPortsOptions {
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** `Deno.connect` unless given. */
  readonly connect?: Connect;
  /** Gives up the wait, with `JobAbortedError`. */
  readonly signal?: AbortSignal;
}

/** Where a listener of this host is reached on its own machine. */
function ownAddress(host: string): string {
  return host === "" || host === "0.0.0.0" ? "127.0.0.1" : host === "::" ? "::1" : host;
}

/** Whether a server listens there, and not only a connection begins there. */
async function isServed(
  { host, port }: NonNullable<ListenError["taken"]>,
  { connect = Deno.connect, clock }: HeldPortsOptions,
): Promise<boolean> {
  const late = new AbortController();
  const timer = clock.schedule(ANSWER_MS_MAX, () => late.abort(new Error("no answer")));
  try {
    const socket = await connect({ hostname: ownAddress(host), port, signal: late.signal });
    const isOther = socket.localAddr.port !== port;
    socket.close();
    return isOther;
  } catch {
    return false; // Whatever the reason: the port is tried again.
  } finally {
    timer.cancel();
  }
}

/** Calls `listen` until no port is held. Throws what it does, `ListenError` for a port that others serve. */
export async function listenWhenFree<T>(listen: () => T, options: HeldPortsOptions): Promise<T> {
  const { clock, logger, signal } = options;
  const endMs = clock.monotonic() + HELD_MS_MAX;
  let toldPort: number | null = null;
  for (let answers = 0;;) {
    try {
      return listen();
    } catch (error) {
      if (!(error instanceof ListenError) || error.taken === null) throw error;
      if (clock.monotonic() >= endMs) throw error;
      const { taken } = error;
      answers = await isServed(taken, options) ? answers + 1 : 0;
      if (answers === ANSWERS_MAX) throw error;
      if (answers === 0 && toldPort !== taken.port) {
        toldPort = taken.port;
        logger.warn("waiting for a port that somebody's connection holds", { port: toldPort });
      }
    }
    if (signal?.aborted) throw new JobAbortedError("the start was given up");
    await pauseAlive(clock, RETRY_MS);
  }
}
