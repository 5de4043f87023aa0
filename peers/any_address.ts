/** Connects to hosts whose names stand for several addresses, not all of which need answer. */
import { hostAddresses } from "../lib/net/host_addresses.ts";
import type { Connect, Socket } from "../lib/net/sockets.ts";

/** Makes a way to connect that tries all addresses of a host, beginning with the one that was right last. */
export function toAnyAddress(connect: Connect, resolve = hostAddresses): Connect {
  /** By host, which of its addresses comes first. */
  const firsts = new Map<string, number>();
  return async ({ hostname, port, signal }): Promise<Socket> => {
    const addresses = await resolve(hostname);
    const first = firsts.get(hostname) ?? 0;
    let failure: unknown = new Error(`${hostname} has no address`);
    for (let i = first; i < first + addresses.length; i++) {
      try {
        const socket = await connect({ hostname: addresses[i % addresses.length], port, signal });
        firsts.set(hostname, i % addresses.length);
        return socket;
      } catch (error) {
        failure = error;
        // No time is left for the others; the next connection begins with them.
        if (signal?.aborted) {
          firsts.set(hostname, (i + 1) % addresses.length);
          break;
        }
      }
    }
    throw failure;
  };
}
