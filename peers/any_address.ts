/** Connects to hosts that resolve to several addresses, some of which may be unreachable. */
import type { Clock, Timer } from "../lib/async/clock.ts";
import { hostAddresses } from "../lib/net/host_addresses.ts";
import type { Connect, Socket } from "../lib/net/sockets.ts";

/**
 * A pending attempt is joined by another after this time. The host may have another or a new address, and after a
 * network partition has healed, TCP's backoff still delays the pending attempt.
 */
const NEXT_ATTEMPT_MS = 2_000;

/** Enough for Kafka's default maximum timeout of 30 seconds. */
const ATTEMPTS_MAX = 15;

/**
 * Wraps `connect` to try every address of a host, starting with the one that last worked. Slow attempts continue until
 * one succeeds, all addresses fail, or the signal is aborted.
 */
export function toAnyAddress(
  connect: Connect,
  clock: Clock,
  resolve: (host: string) => Promise<readonly string[]> = hostAddresses,
): Connect {
  /** By host, the index of the address to try first. */
  const firstIndexByHost = new Map<string, number>();
  return ({ hostname, port, signal }) => {
    const result = Promise.withResolvers<Socket>();
    const attempts = new Set<AbortController>();
    let index = firstIndexByHost.get(hostname) ?? 0;
    let isSettled = false;
    let timer: Timer | undefined;
    const settle = () => {
      isSettled = true;
      timer?.cancel();
      signal?.removeEventListener("abort", onAbort);
      for (const attempt of attempts) attempt.abort();
    };
    const fail = (error: unknown) => {
      settle();
      result.reject(error);
    };
    const onAbort = () => {
      firstIndexByHost.set(hostname, index);
      fail(attempts.size > 0 ? signal!.reason : new Error(`DNS lookup: ${signal!.reason.message}`));
    };
    const startAttempt = async () => {
      const addresses = await resolve(hostname);
      if (isSettled) return;
      const attempt = new AbortController();
      if (attempts.add(attempt).size < ATTEMPTS_MAX) {
        timer = clock.schedule(NEXT_ATTEMPT_MS, () => startAttempt().catch(fail));
      }
      const errors: unknown[] = [];
      for (let i = index++; errors.length < addresses.length && !isSettled; i++) {
        const to = { hostname: addresses[i % addresses.length], port, signal: attempt.signal };
        const socket = await connect(to).catch((error) => void errors.push(error));
        if (socket === undefined) continue;
        if (isSettled) return socket.close();
        attempts.delete(attempt);
        firstIndexByHost.set(hostname, i % addresses.length);
        settle();
        return result.resolve(socket);
      }
      throw errors[0] ?? new Error(`${hostname} did not resolve to any address`);
    };
    if (signal?.aborted) return Promise.reject(signal.reason);
    signal?.addEventListener("abort", onAbort);
    startAttempt().catch(fail);
    return result.promise;
  };
}
