/** Connects to hosts that resolve to several addresses, some of which may be unreachable. */
import { hostAddresses } from "../lib/net/host_addresses.ts";
import type { Connect, Socket } from "../lib/net/sockets.ts";

/** Wraps `connect` to try every address of a host, starting with the one that last worked. */
export function toAnyAddress(connect: Connect, resolve = hostAddresses): Connect {
  /** By host, the index of the address to try first. */
  const firstIndexByHost = new Map<string, number>();
  return async ({ hostname, port, signal }): Promise<Socket> => {
    const addresses = await resolve(hostname);
    const first = firstIndexByHost.get(hostname) ?? 0;
    let failure: unknown = new Error(`${hostname} did not resolve to any address`);
    for (let i = first; i < first + addresses.length; i++) {
      try {
        const socket = await connect({ hostname: addresses[i % addresses.length], port, signal });
        firstIndexByHost.set(hostname, i % addresses.length);
        return socket;
      } catch (error) {
        failure = error;
        // The connect timeout has expired, so the next attempt starts with the next address.
        if (signal?.aborted) {
          firstIndexByHost.set(hostname, (i + 1) % addresses.length);
          break;
        }
      }
    }
    throw failure;
  };
}
